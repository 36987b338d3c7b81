#include "core/model/calendar.h"

#include <algorithm>
#include <array>
#include <charconv>
#include <string>

namespace fettle::core {
namespace {

using std::chrono::minutes;

/// `04:30`; 24:00 is the end of the day.
std::optional<minutes> time_of_day(std::string_view text) {
  if (text.size() != 5 || text[2] != ':') return std::nullopt;
  int hour = 0;
  int minute = 0;
  const char* begin = text.data();
  const auto hours_end = std::from_chars(begin, begin + 2, hour);
  const auto minutes_end = std::from_chars(begin + 3, begin + 5, minute);
  if (hours_end.ptr != begin + 2 || minutes_end.ptr != begin + 5) return std::nullopt;
  const minutes time = std::chrono::hours(hour) + minutes(minute);
  const bool fits = hour >= 0 && minute >= 0 && minute < 60 && time <= std::chrono::hours(24);
  return fits ? std::optional(time) : std::nullopt;
}

/// When clocks there first show `wanted`, or a later time if they skip it.
WallTime first_shown(const std::chrono::time_zone& zone, std::chrono::local_seconds wanted) {
  const auto at = zone.to_sys(wanted, std::chrono::choose::earliest);
  return {at.time_since_epoch() / std::chrono::milliseconds(1)};
}

constexpr std::array<std::string_view, 7> kWeekdays{"sunday",   "monday", "tuesday", "wednesday",
                                                    "thursday", "friday", "saturday"};

std::string_view weekday_of(std::chrono::local_days day) {
  return kWeekdays.at(std::chrono::weekday{day}.c_encoding());
}

bool begins_on(const WindowSpec& window, std::chrono::local_days day) {
  return window.weekdays.empty() ||
         std::ranges::find(window.weekdays, weekday_of(day)) != window.weekdays.end();
}

bool begins_on(const Schedule& schedule, std::chrono::local_days day) {
  using Every = Schedule::Every;
  if (schedule.every == Every::Day) return true;
  if (schedule.weekday != weekday_of(day)) return false;
  if (schedule.every == Every::Week) return true;
  const std::chrono::year_month_day date{day};
  const bool first_month = unsigned{date.month()} % 3 == 1;
  return unsigned{date.day()} <= 7 && (schedule.every == Every::Month || first_month);
}

/// What the clocks there show.
std::chrono::local_time<std::chrono::milliseconds> shown_at(const std::chrono::time_zone& zone,
                                                            WallTime now) {
  return zone.to_local(
      std::chrono::sys_time<std::chrono::milliseconds>{std::chrono::milliseconds(now.ms)});
}

}  // namespace

std::optional<TimesOfDay> parse_times(std::string_view text) {
  const std::size_t dash = text.find('-');
  if (dash == std::string_view::npos) return std::nullopt;
  const auto from = time_of_day(text.substr(0, dash));
  const auto to = time_of_day(text.substr(dash + 1));
  if (!from || !to || *from == *to || *from == std::chrono::hours(24)) return std::nullopt;
  return TimesOfDay{*from, *to > *from ? *to : *to + std::chrono::hours(24)};
}

bool is_location(std::string_view text) {
  const bool plain = std::ranges::all_of(text, [](char c) {
    return (c >= 'A' && c <= 'Z') || (c >= 'a' && c <= 'z') || (c >= '0' && c <= '9') || c == '/' ||
           c == '_' || c == '-' || c == '+';
  });
  return plain && !text.empty() && !text.starts_with('/') && !text.ends_with('/');
}

std::optional<Duration> open_for(const WindowSpec& window, const std::chrono::time_zone& zone,
                                 WallTime now) {
  using std::chrono::days;
  using std::chrono::milliseconds;
  const auto times = parse_times(window.times);
  if (!times) return std::nullopt;
  const auto today = std::chrono::floor<days>(shown_at(zone, now));
  WallTime open_until = now;
  for (auto day = today - days(1); day <= today + days(7); day += days(1)) {
    if (!begins_on(window, day) || first_shown(zone, day + times->from) > open_until) continue;
    open_until = std::max(open_until, first_shown(zone, day + times->to));
  }
  if (open_until == now) return std::nullopt;
  return milliseconds(open_until.ms - now.ms);
}

std::optional<Schedule> parse_schedule(std::string_view text) {
  constexpr std::array<std::string_view, 4> kEvery{"daily ", "weekly, ", "monthly, ",
                                                   "quarterly, "};
  const auto every =
      std::ranges::find_if(kEvery, [&](std::string_view word) { return text.starts_with(word); });
  if (every == kEvery.end()) return std::nullopt;
  text.remove_prefix(every->size());
  Schedule schedule{.every = static_cast<Schedule::Every>(every - kEvery.begin())};
  if (schedule.every != Schedule::Every::Day) {
    schedule.weekday = text.substr(0, text.find(' '));
    if (std::ranges::find(kWeekdays, schedule.weekday) == kWeekdays.end()) return std::nullopt;
    text.remove_prefix(std::min(text.size(), schedule.weekday.size() + 1));
  }
  const auto time = time_of_day(text);
  if (!time || *time == std::chrono::hours(24)) return std::nullopt;
  schedule.time = *time;
  return schedule;
}

WallTime newest_of(const Schedule& schedule, const std::chrono::time_zone& zone, WallTime now) {
  using std::chrono::days;
  constexpr int kDaysMax = 100;  // a quarter has 92 and a week more
  const auto tomorrow = std::chrono::floor<days>(shown_at(zone, now)) + days(1);
  for (int ago = 0; ago <= kDaysMax; ++ago) {
    const auto day = tomorrow - days(ago);
    if (!begins_on(schedule, day)) continue;
    const WallTime at = first_shown(zone, day + schedule.time);
    if (at <= now) return at;
  }
  return {};
}

bool is_working_time(const std::chrono::time_zone& zone, WallTime now) {
  using std::chrono::hours;
  const auto shown = shown_at(zone, now);
  const auto today = std::chrono::floor<std::chrono::days>(shown);
  const std::string_view weekday = weekday_of(today);
  const auto time = shown - today;
  return weekday != "saturday" && weekday != "sunday" && time >= hours(9) && time < hours(17);
}

std::optional<Duration> parse_period(std::string_view text) {
  constexpr std::string_view kEvery = "every ";
  if (!text.starts_with(kEvery)) return std::nullopt;
  const auto period = parse_duration(text.substr(kEvery.size()));
  if (!period || *period < std::chrono::minutes(1) || *period > std::chrono::weeks(1))
    return std::nullopt;
  return *period;
}

}  // namespace fettle::core
