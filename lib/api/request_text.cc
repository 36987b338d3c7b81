#include "api/request_text.h"

#include <charconv>

#include "base/duration.h"

namespace fettle::api {

std::optional<std::uint64_t> to_number(std::string_view text) {
  std::uint64_t number = 0;
  const auto [end, failed] = std::from_chars(text.data(), text.data() + text.size(), number);
  if (failed != std::errc() || end != text.data() + text.size()) return std::nullopt;
  return number;
}

std::optional<core::Duration> to_duration(std::string_view text) {
  constexpr std::chrono::minutes kLongest(10'000'000);  // it is added to a point in time
  const auto duration = read_duration(text);
  return duration && *duration <= kLongest ? duration : std::nullopt;
}

}  // namespace fettle::api
