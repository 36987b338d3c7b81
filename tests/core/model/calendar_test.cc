// Maintenance windows by the clocks of their places, also when these are set forward or back.
#include "core/model/calendar.h"

#include <gtest/gtest.h>

#include <string>

namespace fettle::core::calendar_test {
namespace {

using std::chrono::hours;
using std::chrono::minutes;
using std::chrono::time_zone;

const time_zone& utc() { return *std::chrono::locate_zone("UTC"); }
const time_zone& berlin() { return *std::chrono::locate_zone("Europe/Berlin"); }

/// UTC.
WallTime at(int year, unsigned month, unsigned day, int hour, int minute = 0) {
  using namespace std::chrono;
  const sys_days date{std::chrono::year{year} / std::chrono::month{month} / std::chrono::day{day}};
  return {(date.time_since_epoch() + hours(hour) + minutes(minute)) / milliseconds(1)};
}

WindowSpec sundays(const std::string& times) {
  return {.name = "patch", .nodes = {"a"}, .weekdays = {"sunday"}, .times = times};
}

std::string left(const WindowSpec& window, const time_zone& zone, WallTime now) {
  const auto time = open_for(window, zone, now);
  return time ? to_string(*time) : "closed";
}

TEST(Calendar, AWindowIsOpenFromItsBeginToItsEndOnItsDay) {
  const WindowSpec window = sundays("02:00-04:00");
  EXPECT_EQ(left(window, berlin(), at(2026, 2, 1, 0, 59)), "closed");
  EXPECT_EQ(left(window, berlin(), at(2026, 2, 1, 1)), "2h");
  EXPECT_EQ(left(window, berlin(), at(2026, 2, 1, 2, 30)), "30m");
  EXPECT_EQ(left(window, berlin(), at(2026, 2, 1, 3)), "closed");
  EXPECT_EQ(left(window, berlin(), at(2026, 2, 2, 2)), "closed") << "a monday";
}

TEST(Calendar, AWindowOverMidnightBelongsToTheDayOnWhichItBegins) {
  const WindowSpec window = sundays("22:00-04:00");
  EXPECT_EQ(left(window, utc(), at(2026, 2, 1, 3)), "closed") << "saturday's, which is none";
  EXPECT_EQ(left(window, utc(), at(2026, 2, 1, 23)), "5h");
  EXPECT_EQ(left(window, utc(), at(2026, 2, 2, 3)), "1h");
}

TEST(Calendar, WhereClocksChangeTheWindowEndsWhenTheyShowItsEnd) {
  EXPECT_EQ(left(sundays("01:00-04:00"), berlin(), at(2026, 3, 29, 0)), "2h")
      << "an hour is missing";
  EXPECT_EQ(left(sundays("01:00-04:00"), berlin(), at(2026, 10, 24, 23)), "4h")
      << "one comes twice";
  EXPECT_EQ(left(sundays("02:00-04:00"), berlin(), at(2026, 3, 29, 1)), "1h");
}

/// When the window opens and closes in the 48 hours from then on, as clocks in Greenwich show it.
std::string changes(const WindowSpec& window, const time_zone& zone, WallTime from) {
  std::string text;
  bool open = open_for(window, zone, from).has_value();
  for (std::int64_t minute = 1; minute <= 48 * 60; ++minute) {
    const WallTime now{from.ms + minute * 60'000};
    if (open_for(window, zone, now).has_value() == open) continue;
    open = !open;
    text += (open ? "opens " : "closes ") + to_string(now).substr(8, 8) + " ";
  }
  return text;
}

TEST(Calendar, InBerlinsSpringAWindowEndsOnceWhenItsEndIsSkipped) {
  const WallTime saturday = at(2026, 3, 28, 12);  // at 01:00 UTC clocks go from 02:00 to 03:00
  EXPECT_EQ(changes(sundays("01:00-02:30"), berlin(), saturday), "opens 29T00:00 closes 29T01:00 ");
  EXPECT_EQ(changes(sundays("02:30-04:00"), berlin(), saturday), "opens 29T01:00 closes 29T02:00 ");
  EXPECT_EQ(changes(sundays("02:00-03:00"), berlin(), saturday), "") << "there is no such hour";
  EXPECT_EQ(changes(sundays("00:00-24:00"), berlin(), saturday), "opens 28T23:00 closes 29T22:00 ");
  EXPECT_EQ(left(sundays("01:00-02:30"), berlin(), at(2026, 3, 29, 0)), "1h");
}

TEST(Calendar, InBerlinsAutumnAWindowOpensOnceThoughClocksShowItsTimesTwice) {
  const WallTime saturday = at(2026, 10, 24, 12);  // at 01:00 UTC clocks go from 03:00 to 02:00
  EXPECT_EQ(changes(sundays("01:00-02:30"), berlin(), saturday), "opens 24T23:00 closes 25T00:30 ");
  EXPECT_EQ(changes(sundays("02:30-04:00"), berlin(), saturday), "opens 25T00:30 closes 25T03:00 ");
  EXPECT_EQ(changes(sundays("02:00-03:00"), berlin(), saturday), "opens 25T00:00 closes 25T02:00 ");
  EXPECT_EQ(changes(sundays("00:00-24:00"), berlin(), saturday), "opens 24T22:00 closes 25T23:00 ");
}

TEST(Calendar, WholeDaysThatFollowEachOtherAreOneWindow) {
  WindowSpec weekend = sundays("00:00-24:00");
  weekend.weekdays = {"saturday", "sunday"};
  EXPECT_EQ(left(weekend, utc(), at(2026, 1, 31, 12)), "36h") << "a saturday";
  EXPECT_EQ(left(weekend, utc(), at(2026, 2, 1, 12)), "12h");
  EXPECT_EQ(left(weekend, utc(), at(2026, 2, 2, 0)), "closed");
  weekend.weekdays.clear();
  EXPECT_EQ(changes(weekend, utc(), at(2026, 1, 31, 12)), "") << "it is always open";
}

TEST(Calendar, TimesAreReadStrictly) {
  for (const char* good : {"02:00-04:00", "22:00-04:00", "00:00-24:00"}) {
    EXPECT_TRUE(parse_times(good).has_value()) << good;
  }
  for (const char* bad : {"", "2:00-4:00", "02:00", "02:00-02:00", "24:00-02:00", "02:60-03:00",
                          "25:00-26:00", "02:00-04:00 ", "-1:00-04:00"}) {
    EXPECT_FALSE(parse_times(bad).has_value()) << bad;
  }
  EXPECT_TRUE(is_location("America/Argentina/Buenos_Aires"));
  for (const char* bad : {"", "/etc/passwd", "../x", "Europe/Berlin/"}) {
    EXPECT_FALSE(is_location(bad)) << bad;
  }
}

std::string newest(const std::string& schedule, WallTime now, const time_zone& where = utc()) {
  const auto read = parse_schedule(schedule);
  return read ? to_string(newest_of(*read, where, now)) : "no schedule";
}

TEST(Schedules, NameTheirNewestTime) {
  const WallTime friday = at(2026, 5, 15, 12);
  EXPECT_EQ(newest("daily 10:00", friday), "2026-05-15T10:00:00.000Z");
  EXPECT_EQ(newest("daily 12:30", friday), "2026-05-14T12:30:00.000Z");
  EXPECT_EQ(newest("weekly, friday 12:00", friday), "2026-05-15T12:00:00.000Z");
  EXPECT_EQ(newest("weekly, saturday 12:00", friday), "2026-05-09T12:00:00.000Z");
  EXPECT_EQ(newest("monthly, tuesday 10:00", friday), "2026-05-05T10:00:00.000Z");
  EXPECT_EQ(newest("monthly, friday 10:00", friday), "2026-05-01T10:00:00.000Z");
  EXPECT_EQ(newest("quarterly, tuesday 10:00", friday), "2026-04-07T10:00:00.000Z");
  EXPECT_EQ(newest("quarterly, tuesday 10:00", at(2026, 7, 7, 9)), "2026-04-07T10:00:00.000Z");
}

TEST(Schedules, GoByTheClocksOfTheirPlace) {
  EXPECT_EQ(newest("daily 10:00", at(2026, 7, 1, 9), berlin()), "2026-07-01T08:00:00.000Z");
  EXPECT_EQ(newest("daily 00:30", at(2026, 6, 30, 23), berlin()), "2026-06-30T22:30:00.000Z");
}

TEST(Schedules, OtherTextsAreNone) {
  for (const char* text : {"", "daily", "daily 25:00", "daily 24:00", "weekly 10:00",
                           "weekly, 10:00", "weekly, someday 10:00", "monthly, tuesday",
                           "yearly, tuesday 10:00", "monthly, tuesday 10:00 "}) {
    EXPECT_FALSE(parse_schedule(text).has_value()) << text;
  }
}

TEST(Schedules, PeopleWorkFromMondayToFriday) {
  EXPECT_TRUE(is_working_time(berlin(), at(2026, 5, 15, 7)));
  EXPECT_FALSE(is_working_time(berlin(), at(2026, 5, 15, 6, 59)));
  EXPECT_FALSE(is_working_time(berlin(), at(2026, 5, 15, 15)));
  EXPECT_FALSE(is_working_time(berlin(), at(2026, 5, 16, 10))) << "saturday";
}

}  // namespace
}  // namespace fettle::core::calendar_test
