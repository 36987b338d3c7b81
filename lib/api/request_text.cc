#include "api/request_text.h"

#include <algorithm>
#include <charconv>

namespace fettle::api {

std::optional<std::uint64_t> to_number(std::string_view text) {
  std::uint64_t number = 0;
  const auto [end, failed] = std::from_chars(text.data(), text.data() + text.size(), number);
  if (failed != std::errc() || end != text.data() + text.size()) return std::nullopt;
  return number;
}

std::optional<core::Duration> to_duration(std::string_view text) {
  const auto unit = std::min(text.find_first_not_of("0123456789"), text.size());
  const auto count = to_number(text.substr(0, unit));
  constexpr std::uint64_t kCountMax = 10'000'000;
  if (!count || *count > kCountMax) return std::nullopt;
  const auto n = static_cast<std::int64_t>(*count);
  const std::string_view name = text.substr(unit);
  if (name == "ms") return std::chrono::milliseconds(n);
  if (name == "s") return std::chrono::seconds(n);
  if (name == "m") return std::chrono::minutes(n);
  if (name == "h" && n <= 10'000) return std::chrono::hours(n);
  if (name == "d" && n <= 1'000) return std::chrono::hours(24 * n);
  return std::nullopt;
}

}  // namespace fettle::api
