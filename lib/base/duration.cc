#include "base/duration.h"

#include <algorithm>
#include <array>
#include <cstdint>
#include <string>

#include "base/text.h"

namespace fettle {
namespace {

constexpr std::int64_t kDurationMsMax = 6'000'000'000'000;  // fits into nanoseconds

struct TimeUnit {
  std::string_view names;  // each between blanks
  std::int64_t ms;
};
constexpr std::array<TimeUnit, 6> kTimeUnits{{
    {" w week weeks ", 604'800'000},
    {" d day days ", 86'400'000},
    {" h hr hrs hour hours ", 3'600'000},
    {" m min mins minute minutes ", 60'000},
    {" s sec secs second seconds ", 1'000},
    {" ms msec millisecond milliseconds ", 1},
}};

/// Removes the characters before `end` from `text`, and returns them.
std::string_view take_until(std::string_view& text, std::size_t end) {
  const std::string_view head = text.substr(0, end);
  text.remove_prefix(head.size());
  return head;
}

std::optional<std::int64_t> unit_ms(std::string_view name) {
  if (name == "M") return std::nullopt;  // systemd reads it as months
  const std::string wanted = " " + lower_case(std::string(name)) + " ";
  const auto* unit = std::ranges::find_if(
      kTimeUnits, [&](const TimeUnit& one) { return one.names.contains(wanted); });
  return unit == kTimeUnits.end() ? std::nullopt : std::optional(unit->ms);
}

/// A decimal `number` times `unit`, in exact arithmetic.
std::optional<std::int64_t> scaled(std::string_view number, std::int64_t unit) {
  constexpr std::size_t kDecimalsMax = 9;
  const std::string_view whole = take_until(number, number.find('.'));
  const std::string_view decimals = number.substr(number.empty() ? 0 : 1);
  if (whole.empty() && decimals.empty()) return std::nullopt;
  if (decimals.size() > kDecimalsMax || decimals.contains('.')) return std::nullopt;
  std::int64_t count = 0;
  for (const char digit : whole) {
    count = count * 10 + (digit - '0');
    if (count > kDurationMsMax / unit) return std::nullopt;
  }
  std::int64_t numerator = 0;
  std::int64_t denominator = 1;
  for (const char digit : decimals) {
    numerator = numerator * 10 + (digit - '0');
    denominator *= 10;
  }
  if (numerator * unit % denominator != 0) return std::nullopt;
  return count * unit + numerator * unit / denominator;
}

}  // namespace

std::optional<std::chrono::nanoseconds> read_duration(std::string_view text) {
  if (text == "0") return std::chrono::nanoseconds(0);
  std::int64_t total = 0;
  std::int64_t previous_unit = kDurationMsMax;
  do {
    const std::string_view number = take_until(text, text.find_first_not_of("0123456789."));
    take_until(text, text.find_first_not_of(' '));
    const auto unit = unit_ms(take_until(text, text.find_first_of("0123456789. ")));
    take_until(text, text.find_first_not_of(' '));
    const auto part = unit && *unit < previous_unit ? scaled(number, *unit) : std::nullopt;
    if (!part || total + *part > kDurationMsMax) return std::nullopt;
    total += *part;
    previous_unit = *unit;
  } while (!text.empty());
  return std::chrono::milliseconds(total);
}

}  // namespace fettle
