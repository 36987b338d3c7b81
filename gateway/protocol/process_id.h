// The name by which a gateway process is known in Reply::process: `PID@MS`, with the wall time of
// its start. One that took its ports over from another process, as in an upgrade, adds a mark.
#pragma once

#include <charconv>
#include <cstdint>
#include <string>
#include <string_view>

namespace fettle::gateway {

inline constexpr std::string_view kTookOverMark = "+takeover";

inline std::string process_id(std::int64_t pid, std::int64_t started_ms, bool took_over) {
  return std::to_string(pid) + "@" + std::to_string(started_ms) +
         std::string(took_over ? kTookOverMark : "");
}

/// The wall time in ms before which its ports were closed. 0: they were not, or that is not known.
inline std::int64_t ports_opened_ms(std::string_view process) {
  const std::size_t at = process.find('@');
  if (at == std::string_view::npos || process.ends_with(kTookOverMark)) return 0;
  const std::string_view digits = process.substr(at + 1);
  std::int64_t ms = 0;
  std::from_chars(digits.begin(), digits.end(), ms);
  return ms;
}

}  // namespace fettle::gateway
