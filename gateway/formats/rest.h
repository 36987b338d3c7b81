// Writes the request that asks another server for the rest of an answer.
#pragma once

#include <cstdint>
#include <expected>
#include <optional>
#include <string>
#include <string_view>
#include <vector>

#include "gateway/formats/continuation.h"
#include "gateway/formats/edits.h"
#include "gateway/formats/method.h"
#include "gateway/formats/transcript.h"

namespace fettle::gateway {

class Adapter;
class AskedFor;

/// Why no request can ask for the rest.
enum class NoRest : std::uint8_t { NotContinuable, Unproven };

struct RestPlan {
  std::optional<Edits> edits;  // of the client's request; nothing: the answer begins anew
  std::int64_t spent = 0;      // tokens of the answer that are now part of the prompt
  /// What the new attempt will write first, although the client has it.
  std::string echo;
  std::string reasoning_echo;
  std::string blanks;              // after the echo, and only perhaps
  std::vector<std::string> stops;  // of the request
};
/// `sent`: what the client has got for its request.
std::expected<RestPlan, NoRest> plan_rest(const Adapter& adapter, const AskedFor& asked,
                                          const Transcript& sent, const Continuation& continuation);

/// What makes the request continue `written` by the method in `words`, with its budget unchanged.
std::optional<Edits> continuing(const Adapter& adapter, const AskedFor& asked,
                                const Written& written, const method::Words& words);

/// Without the white space at its end, by the widest definition of the engines.
std::string_view without_trailing_blanks(std::string_view text);
bool begins_with_blank(std::string_view text);

}  // namespace fettle::gateway
