#include "gateway/formats/reported_tokens.h"

#include <algorithm>
#include <charconv>

namespace fettle::gateway {

/// Within a JSON string each quote is escaped, so no text can pass for one of these keys.
void ReportedTokens::read(std::string_view json) {
  json.remove_prefix(json.size() - std::min(json.size(), kSearchedBytes));
  const char* const end = json.data() + json.size();
  for (std::size_t at = json.find("\":", 1); at != std::string_view::npos;
       at = json.find("\":", at + 2)) {
    const std::size_t digits = std::min(json.find_first_not_of(' ', at + 2), json.size());
    std::uint32_t count = 0;
    const auto [after, failed] = std::from_chars(json.data() + digits, end, count);
    if (failed != std::errc() || after == end) continue;  // more digits may follow
    const std::size_t open = json.rfind('"', at - 1);
    if (open != std::string_view::npos) take(json.substr(open + 1, at - open - 1), count);
  }
}

void ReportedTokens::take(std::string_view key, std::uint64_t count) {
  if (key == "prompt_tokens" || key == "input_tokens" || key == "prompt_eval_count") {
    prompt_ = count;
  } else if (key == "completion_tokens" || key == "output_tokens" || key == "eval_count" ||
             key == "predicted_n") {
    output_ = count;
  } else if (key == "cached_tokens") {
    cached_within_ = count;
  } else if (key == "cache_read_input_tokens") {
    cached_beside_ = count;
  } else if (key == "prompt_n") {
    timed_prompt_ = count;
  } else if (key == "cache_n") {
    timed_cached_ = count;
  }
}

std::optional<std::uint64_t> ReportedTokens::prompt() const {
  if (prompt_) return *prompt_ + cached_beside_.value_or(0);
  if (timed_prompt_) return *timed_prompt_ + timed_cached_.value_or(0);
  return std::nullopt;
}

std::optional<std::uint64_t> ReportedTokens::cached() const {
  const auto cached = cached_within_   ? cached_within_
                      : cached_beside_ ? cached_beside_
                                       : timed_cached_;
  if (!cached || !prompt()) return std::nullopt;
  return std::min(*cached, *prompt());
}

}  // namespace fettle::gateway
