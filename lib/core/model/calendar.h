// Calendar: when the maintenance windows of a spec are open and its drills begin, by the clocks of
// their places. The leader asks it and commits what it says (core/health/quiet.h,
// core/planned/drills.h). Pure.
#pragma once

#include <chrono>
#include <cstdint>
#include <optional>
#include <string>
#include <string_view>

#include "core/model/model.h"

namespace fettle::core {

/// `22:00-04:00`, since the midnight before it begins. It ends after it began, at most a day later.
struct TimesOfDay {
  std::chrono::minutes from{0};
  std::chrono::minutes to{0};
};
std::optional<TimesOfDay> parse_times(std::string_view text);

/// `Europe/Berlin`: the form of a time zone's name. Only a host knows whether that zone exists.
bool is_location(std::string_view text);

/// How long the window is still open; nothing: it is closed. It begins and ends when clocks there
/// first show that time, or a later one if they are set forward over it. Windows of a week that
/// follow each other without a gap are one.
std::optional<Duration> open_for(const WindowSpec& window, const std::chrono::time_zone& zone,
                                 WallTime now);

/// `daily 10:00`, `weekly, tuesday 10:00`; of a month or a quarter, the first such day.
struct Schedule {
  enum class Every : std::uint8_t { Day, Week, Month, Quarter };
  Every every = Every::Day;
  std::string weekday;  // of all but Every::Day
  std::chrono::minutes time{0};
};
std::optional<Schedule> parse_schedule(std::string_view text);

/// Its newest time that is not after `now`.
WallTime newest_of(const Schedule& schedule, const std::chrono::time_zone& zone, WallTime now);

/// Monday to friday, 9:00 to 17:00.
bool is_working_time(const std::chrono::time_zone& zone, WallTime now);

/// The period of a playbook's schedule `every 6h`, from a minute to a week. It counts from 1970
/// UTC.
std::optional<Duration> parse_period(std::string_view text);

}  // namespace fettle::core
