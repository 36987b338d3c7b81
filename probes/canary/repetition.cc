#include "probes/canary/repetition.h"

#include <algorithm>
#include <set>

namespace fettle::probes {
namespace {

constexpr std::string_view kWhiteSpace = " \t\r\n";
/// No ordinary response to the second question has so many tokens of one number, rule or blank.
constexpr std::size_t kLongRun = kConfirmationTokens * 3 / 4;

/// The end of a text that consists of one unit, again and again.
struct TextLoop {
  std::string_view run;
  std::string_view unit;
  std::size_t times = 0;
};

std::string_view without_outer_blanks(std::string_view text) {
  text.remove_prefix(std::min(text.find_first_not_of(kWhiteSpace), text.size()));
  return text.substr(0, text.find_last_not_of(kWhiteSpace) + 1);
}

/// The longest run that holds its unit twice, with its shortest unit.
TextLoop final_loop(std::string_view text) {
  TextLoop best;
  for (std::size_t period = 1; period * 2 <= text.size() + 1; ++period) {
    std::size_t length = period;
    while (length < text.size() &&
           text[text.size() - 1 - length] == text[text.size() - 1 - length + period]) {
      ++length;
    }
    const std::string_view unit = text.substr(text.size() - period);
    // `a a a` is three times `a `, though one blank is missing.
    const bool spaced = unit.find_first_of(kWhiteSpace) != std::string_view::npos;
    const std::size_t times = (length + (spaced ? 1 : 0)) / period;
    if (times >= 2 && length > best.run.size()) {
      best = {text.substr(text.size() - length), unit, times};
    }
  }
  return best;
}

bool is_one_character(std::string_view unit) {
  const auto begins_one = [](char c) { return (static_cast<unsigned char>(c) & 0xC0U) != 0x80U; };
  return std::ranges::count_if(unit, begins_one) == 1;
}

/// Two or more of the prompt's words, and no other. The run may begin and end within a word.
bool echoes_prompt(std::string_view run, std::string_view prompt) {
  std::set<std::string_view> words;
  std::size_t from = run.find_first_of(kWhiteSpace);
  while (from != std::string_view::npos) {
    const std::size_t end = run.find_first_of(kWhiteSpace, from + 1);
    if (end != std::string_view::npos && end > from + 1) {
      words.insert(run.substr(from + 1, end - from - 1));
    }
    from = end;
  }
  return words.size() >= 2 && std::ranges::all_of(words, [&](std::string_view word) {
           return prompt.find(word) != std::string_view::npos;
         });
}

/// A number such as 1000000, a rule or a table's line of Markdown, a row of dots.
bool is_ordinary_run(const TextLoop& loop, std::string_view text) {
  const auto only = [&](std::string_view these) {
    return loop.unit.find_first_not_of(these) == std::string_view::npos;
  };
  const bool after_a_beginning = loop.run.size() < text.size();
  return only("-=_*|: \n") || loop.unit == "─" || loop.unit == "—" ||
         (after_a_beginning && (only("0123456789,. ") || only("#/~") || loop.unit == "…"));
}

bool repeats_often(const TextLoop& loop, std::string_view text) {
  constexpr std::size_t kOften = 5, kOftenOfWideCharacter = 6, kOftenIfMostOfTheText = 3;
  if (is_one_character(loop.unit)) {
    return loop.times >= (loop.unit.size() == 1 ? kOften : kOftenOfWideCharacter);
  }
  const bool most = loop.run.size() * 2 >= text.size();
  return loop.times >= (most ? kOftenIfMostOfTheText : kOften);
}

}  // namespace

LoopSign loop_sign(std::string_view text, std::size_t tokens, std::string_view prompt) {
  constexpr std::size_t kPhraseBytesMin = 4, kBlankTokensMin = 4;
  const std::string_view written = without_outer_blanks(text);
  if (written.empty()) {
    return !text.empty() && tokens >= kBlankTokensMin ? LoopSign::Strong : LoopSign::None;
  }
  const TextLoop loop = final_loop(written);
  if (loop.times == 0 || echoes_prompt(loop.run, prompt)) return LoopSign::None;
  const bool phrase_twice =
      loop.unit.size() >= kPhraseBytesMin && loop.run.size() * 4 >= written.size() * 3;
  if (phrase_twice || repeats_often(loop, written)) return LoopSign::Strong;
  return loop.unit.size() > 2 && loop.unit.starts_with(' ') ? LoopSign::Weak : LoopSign::None;
}

bool is_looping(std::string_view text, std::size_t tokens, std::string_view prompt) {
  const std::string_view written = without_outer_blanks(text);
  if (written.empty()) return !text.empty() && tokens >= kLongRun;
  const TextLoop loop = final_loop(written);
  if (loop.times == 0 || echoes_prompt(loop.run, prompt)) return false;
  if (is_ordinary_run(loop, written)) {
    return tokens >= kLongRun && loop.run.size() * 4 >= written.size() * 3;
  }
  return repeats_often(loop, written);
}

}  // namespace fettle::probes
