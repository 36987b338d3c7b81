#include "gateway/formats/seam.h"

#include <algorithm>
#include <utility>

namespace fettle::gateway {

Seam::Seam(RestPlan plan, std::string_view sent)
    : echo_{std::move(plan.echo)},
      reasoning_echo_{std::move(plan.reasoning_echo)},
      blanks_{std::move(plan.blanks)} {
  // A text that repeats itself may rightly go on as it began.
  constexpr std::size_t kBeginningBytes = 32;
  if (plan.edits && sent.size() >= kBeginningBytes &&
      sent.rfind(sent.substr(0, kBeginningBytes / 2)) == 0) {
    beginning_ = sent.substr(0, kBeginningBytes);
  }
  for (const std::string_view stop : plan.stops) {
    for (std::size_t begun = 1; begun < stop.size(); ++begun) {
      if (sent.ends_with(stop.substr(0, begun))) stops_.push_back({std::string(stop), begun});
    }
  }
}

void Seam::Repeat::drop_from(std::string_view& fresh) {
  for (; is_due() && !fresh.empty(); ++seen) {
    // By whole characters: two different ones may begin with the same byte.
    std::size_t length = 1;
    while (length < fresh.size() && (fresh[length] & 0xC0) == 0x80) ++length;
    if (text.compare(seen, length, fresh, 0, length) != 0) {
      seen = text.size();
      return;
    }
    fresh.remove_prefix(length);
    seen += length - 1;
  }
}

void Seam::Repeat::drop_loosely_from(std::string_view& fresh) {
  const auto is_blank = [](char c) { return c == ' ' || c == '\n' || c == '\t' || c == '\r'; };
  while (is_due() && !fresh.empty()) {
    if (text[seen] != fresh.front() && is_blank(text[seen])) {
      ++seen;
    } else if (text[seen] != fresh.front() && is_blank(fresh.front())) {
      fresh.remove_prefix(1);
    } else {
      std::size_t length = 1;
      while (length < fresh.size() && (fresh[length] & 0xC0) == 0x80) ++length;
      std::string_view character = fresh.substr(0, length);
      drop_from(character);
      fresh.remove_prefix(length - character.size());
    }
  }
}

bool Seam::is_open() const {
  return echo_.is_due() || reasoning_echo_.is_due() || blanks_.is_due() || !stops_.empty() ||
         !beginning_.empty();
}

std::string Seam::pass_text(std::string_view text) {
  if (!text.empty()) reasoning_echo_ = {};
  echo_.drop_loosely_from(text);
  blanks_.drop_from(text);
  if (!beginning_.empty()) {
    has_begun_anew_ = text.starts_with(beginning_);
    beginning_.erase(0, beginning_.starts_with(text) ? text.size() : beginning_.size());
  }
  if (!stops_.empty()) fresh_ += text;
  for (const BegunStop& stop : stops_) {
    if (fresh_.starts_with(stop.rest())) stop_ = stop.whole;
  }
  std::erase_if(stops_, [&](const BegunStop& stop) { return !stop.rest().starts_with(fresh_); });
  return std::string(text);
}

std::string Seam::pass_reasoning(std::string_view reasoning) {
  reasoning_echo_.drop_loosely_from(reasoning);
  return std::string(reasoning);
}

std::size_t Seam::kept_bytes() const {
  std::size_t bytes = echo_.text.size() + reasoning_echo_.text.size() + blanks_.text.size();
  for (const BegunStop& stop : stops_) bytes += stop.whole.size();
  return bytes;
}

}  // namespace fettle::gateway
