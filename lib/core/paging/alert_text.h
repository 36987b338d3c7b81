// AlertText: fits the sentences of an alert into its size, the most important ones first. The
// result depends on the words, so no rule may depend on it (kGateFreeWording). Pure.
#pragma once

#include <cstddef>
#include <cstdint>
#include <string>
#include <vector>

namespace fettle::core {

/// The size of an alert's text, with the "(repeat) " that a sender may put in front.
inline constexpr std::size_t kAlertBytesMax = 400;
/// The needed sentences keep this much room beside a playbook's text, which is not cut. So only
/// that text and the cause can make an alert longer.
inline constexpr std::size_t kNeededBytesMin = 300;

/// The cause and its advice have so much room of their own.
inline constexpr std::size_t kCauseBytesMax = 600;

/// Of all playbook texts of an alert, and of what it leaves out.
inline constexpr std::size_t kQuotedBytesMax = 3000;

struct AlertPart {
  enum class Rank : std::uint8_t {
    Verbatim,  // a playbook's text
    Cause,     // within kCauseBytesMax
    Needed,    // if these alone are too long, the longest lose their middle
    Useful,    // left out if it does not fit
    Extra      // the same, after all that are useful
  };
  Rank rank = Rank::Needed;
  std::string text;  // may be empty
};

struct AlertText {
  std::string text;      // one line
  std::string left_out;  // the parts that were dropped or shortened, for the incident's timeline
};

/// The parts in their order, separated by spaces.
AlertText fit_alert(std::vector<AlertPart> parts);

/// Adds a full stop, unless the text is empty or ends a sentence already.
std::string as_sentence(std::string text);
/// The same with a capital letter, unless the first word may be a name.
std::string as_statement(std::string clause);

}  // namespace fettle::core
