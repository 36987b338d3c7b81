#include "core/state/time_words.h"

#include <algorithm>
#include <array>
#include <utility>

namespace fettle::core {

std::string in_words(Duration duration) {
  constexpr std::array<std::pair<std::int64_t, const char*>, 3> kUnits{
      {{86'400, "day"}, {3'600, "hour"}, {60, "minute"}}};
  const auto count = [](std::int64_t number, const char* noun) {
    return std::to_string(number) + " " + noun + (number == 1 ? "" : "s");
  };
  const std::int64_t seconds = std::chrono::duration_cast<std::chrono::seconds>(duration).count();
  for (const auto& [size, noun] : kUnits) {
    if (seconds >= size) return count(seconds / size, noun);
  }
  return count(std::max<std::int64_t>(seconds, 0), "second");
}

std::string clock_time(WallTime time, WallTime today, bool exact) {
  constexpr std::size_t kDate = 10;  // of `2026-01-01T11:02:00.000Z`
  constexpr std::size_t kHour = 11;
  const std::size_t size = exact ? 8 : 5;
  const std::string text = to_string(time);
  const std::string date = text.substr(0, kDate);
  const std::string day = date == to_string(today).substr(0, kDate) ? "" : date + " ";
  return day + text.substr(kHour, size) + " UTC";
}

WallTime wall_time_of(const State& state, Time time) {
  const auto ahead = std::chrono::duration_cast<std::chrono::milliseconds>(time - state.now);
  return WallTime{state.wall.ms + ahead.count()};
}

}  // namespace fettle::core
