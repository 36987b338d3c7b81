#include "core/paging/alert_text.h"

#include <algorithm>
#include <string_view>
#include <utility>

#include "base/text.h"

namespace fettle::core {
namespace {

constexpr std::size_t kAlertRoom = kAlertBytesMax - std::string_view("(repeat) ").size();
/// A sentence names its subject first and its remedy last, so its middle matters least.
std::string without_middle(const std::string& text, std::size_t bytes_max) {
  constexpr std::string_view kGap = "…";
  if (text.size() <= bytes_max) return text;
  if (bytes_max <= kGap.size()) return "";
  const std::size_t kept = bytes_max - kGap.size();
  return first_words(text, kept - (kept / 2)) + std::string(kGap) + last_words(text, kept / 2);
}

/// The room that the parts of this rank take, each with a space, if none exceeds `each_max`.
std::size_t room_of(const std::vector<AlertPart>& parts, AlertPart::Rank rank,
                    std::size_t each_max) {
  std::size_t sum = 0;
  for (const AlertPart& part : parts) {
    if (part.rank == rank) sum += std::min(part.text.size(), each_max) + 1;
  }
  return sum;
}

/// Shortens the longest parts of this rank until all fit into `room`. Returns what they take.
std::size_t shorten_to_fit(std::vector<AlertPart>& parts, AlertPart::Rank rank, std::size_t room) {
  std::size_t each_max = room;
  while (each_max > 0 && room_of(parts, rank, each_max) > room) --each_max;
  for (AlertPart& part : parts) {
    if (part.rank == rank) part.text = without_middle(part.text, each_max);
  }
  return room_of(parts, rank, each_max);
}

/// Empties the parts of this rank that do not fit into `room`. Returns what the others take.
std::size_t drop_to_fit(std::vector<AlertPart>& parts, AlertPart::Rank rank, std::size_t room) {
  std::size_t used = 0;
  for (AlertPart& part : parts) {
    if (part.rank != rank) continue;
    if (used + part.text.size() < room) {
      used += part.text.size() + 1;
    } else {
      part.text.clear();
    }
  }
  return used;
}

}  // namespace

AlertText fit_alert(std::vector<AlertPart> parts) {
  using enum AlertPart::Rank;
  std::erase_if(parts, [](const AlertPart& part) { return part.text.empty(); });
  // Text from another host must not pose as a line of its own.
  for (AlertPart& part : parts)
    part.text = printable(part.rank == Verbatim ? part.text : without_mentions(part.text));
  const std::vector<AlertPart> whole = parts;
  shorten_to_fit(parts, Cause, kCauseBytesMax);
  const std::size_t quoted = shorten_to_fit(parts, Verbatim, kQuotedBytesMax);
  std::size_t room = kAlertRoom - std::min(quoted, kAlertRoom);
  room -= std::min(room, shorten_to_fit(parts, Needed, std::max(room, kNeededBytesMin)));
  room -= drop_to_fit(parts, Useful, room);
  drop_to_fit(parts, Extra, room);

  std::vector<std::string> kept;
  std::vector<std::string> left_out;
  for (std::size_t i = 0; i < parts.size(); ++i) {
    if (parts[i].text != whole[i].text) left_out.push_back(whole[i].text);
    if (!parts[i].text.empty()) kept.push_back(std::move(parts[i].text));
  }
  return {joined(kept, " "), beginning(joined(left_out, " "), kQuotedBytesMax)};
}

std::string as_sentence(std::string text) {
  if (!text.empty() && !std::string_view(".!?").contains(text.back())) text += '.';
  return text;
}

std::string as_statement(std::string clause) {
  const std::size_t end = clause.find_first_not_of("abcdefghijklmnopqrstuvwxyz'");
  if (!clause.empty() && end > 0 && (end == std::string::npos || clause[end] == ' '))
    clause.front() = static_cast<char>(clause.front() - 'a' + 'A');
  return as_sentence(std::move(clause));
}

}  // namespace fettle::core
