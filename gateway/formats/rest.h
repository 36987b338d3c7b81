// Writes the request that asks another server for the rest of an answer.
#pragma once

#include <cstdint>
#include <expected>
#include <optional>
#include <string>
#include <string_view>
#include <vector>

#include "gateway/formats/answer.h"

namespace fettle::gateway {

/// What the client has got of an answer.
struct Written {
  std::string text;
  std::string reasoning;
  std::string_view reasoning_key;  // a constant
  std::string model;               // as the events name it, in JSON
  std::int64_t tokens = 0;         // of text and reasoning: the engine's count, or a lower bound
  std::int64_t blank_tokens = 0;   // those at the end of the text that are only white space
};

/// What a client's request says about the end of its answer.
struct Wishes {
  std::optional<std::int64_t> budget;  // of tokens
  std::int64_t choices = 1;
  bool usage = false;
};
Wishes wishes_of(Api api, std::string_view body);

struct RestPlan {
  std::optional<std::string> body;  // nothing: the answer begins anew
  std::int64_t spent = 0;           // tokens of the answer that are now part of the prompt
  /// What the new attempt will write first, although the client has it.
  std::string echo;
  std::string reasoning_echo;
  std::string blanks;              // after the echo, and only perhaps
  std::vector<std::string> stops;  // of the request
};
/// `written` has only text and reasoning, of the first choice.
std::expected<RestPlan, NoRest> plan_rest(Api api, std::string_view body, const Written& written,
                                          const Continuation& continuation);

/// Without the white space at its end, by the widest definition of the engines.
std::string_view without_trailing_blanks(std::string_view text);

}  // namespace fettle::gateway
