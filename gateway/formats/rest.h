// Writes the request that asks another server for the rest of an answer.
#pragma once

#include <cstdint>
#include <expected>
#include <optional>
#include <string>
#include <string_view>
#include <vector>

#include "gateway/formats/continuation.h"
#include "gateway/formats/method.h"
#include "gateway/formats/transcript.h"

namespace fettle::gateway {

class Adapter;
class AskedFor;

/// Why no request can ask for the rest.
enum class NoRest : std::uint8_t { NotContinuable, Unproven };

struct RestPlan {
  std::optional<std::string> body;  // nothing: the answer begins anew
  std::int64_t spent = 0;           // tokens of the answer that are now part of the prompt
  /// What the new attempt will write first, although the client has it.
  std::string echo;
  std::string reasoning_echo;
  std::string blanks;              // after the echo, and only perhaps
  std::vector<std::string> stops;  // of the request
};
/// `sent`: what the client has got for its request `body`.
std::expected<RestPlan, NoRest> plan_rest(const Adapter& adapter, std::string_view body,
                                          const Transcript& sent, const Continuation& continuation);
/// False: plan_rest() would fail.
bool may_plan_rest(const Adapter& adapter, std::string_view body, const Transcript& sent,
                   const Continuation& continuation);

/// The request that continues `written` by the method in `words`, with its budget unchanged.
std::optional<std::string> continuing(const Adapter& adapter, const AskedFor& asked,
                                      const Written& written, const method::Words& words);

/// Without the white space at its end, by the widest definition of the engines.
std::string_view without_trailing_blanks(std::string_view text);
bool begins_with_blank(std::string_view text);

}  // namespace fettle::gateway
