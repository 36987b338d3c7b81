// Repetition: does a model's text end in a loop? A few tokens prove little, so a loop in the first
// response is a suspicion, and the response to a second, longer question decides. Pure.
#pragma once

#include <cstddef>
#include <cstdint>
#include <string_view>

namespace fettle::probes {

/// The second question asks for at least so many tokens.
inline constexpr std::size_t kConfirmationTokens = 32;

enum class LoopSign : std::uint8_t {
  None,
  Weak,  // a word comes twice, as it does in some sound texts
  Strong
};

/// The time grows with the square of `text`, which the caller bounds. `tokens`: how many the text
/// has. An echo of `prompt` is no loop.
LoopSign loop_sign(std::string_view text, std::size_t tokens, std::string_view prompt);
/// The same with fewer doubts, for the response to the second question.
bool is_looping(std::string_view text, std::size_t tokens, std::string_view prompt);

}  // namespace fettle::probes
