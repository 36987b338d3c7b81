// How late it is for the group, as a host knows it that is to act.
#include "core/act/host_clock.h"

#include <gtest/gtest.h>

#include <limits>

#include "core/driver/engine_clock.h"

namespace fettle::core {
namespace host_clock_test {

using std::chrono::milliseconds;
using std::chrono::seconds;

/// This host's clock began an hour after the group's time.
constexpr Time kNow{3'600'000'000'000};
Time engine(Duration since) { return Time{} + since; }

TEST(HostClock, KnowsNothingUntilSomebodyAnswered) {
  EXPECT_EQ(HostClock().read(kNow), std::nullopt);
}

TEST(HostClock, TimePassesHereAsItPassesForTheGroup) {
  HostClock clock;
  clock.heard(engine(seconds(100)), kNow, kNow + milliseconds(2));
  EXPECT_EQ(clock.read(kNow + milliseconds(2)), engine(seconds(100) + milliseconds(2)));
  EXPECT_EQ(clock.read(kNow + seconds(8)), engine(seconds(108)));
}

TEST(HostClock, AnAnswerThatLayInASocketForTenSecondsMakesNobodyYoung) {
  HostClock clock;
  clock.heard(engine(seconds(100)), kNow, kNow + seconds(10));
  EXPECT_GE(clock.read(kNow + seconds(10)), engine(seconds(110)))
      << "for the group ten seconds have passed too, whenever it answered";
}

TEST(HostClock, TheAnswerThatWasShortestOnItsWayCounts) {
  HostClock clock;
  clock.heard(engine(seconds(100)), kNow, kNow + milliseconds(1));
  clock.heard(engine(seconds(104)), kNow + seconds(1), kNow + seconds(4));
  EXPECT_EQ(clock.read(kNow + seconds(4)), engine(seconds(104)));
  clock.heard(engine(seconds(110)), kNow + seconds(9), kNow + seconds(11));
  EXPECT_EQ(clock.read(kNow + seconds(11)), engine(seconds(112)))
      << "an old bound is replaced, or a slow clock would fall behind in the end";
}

TEST(HostClock, TimeThatAnElectionLostIsLostHereToo) {
  HostClock clock;
  clock.heard(engine(seconds(100)), kNow, kNow);
  clock.heard(engine(seconds(101)), kNow + seconds(3), kNow + seconds(3));
  EXPECT_EQ(clock.read(kNow + seconds(3)), engine(seconds(101)));
}

TEST(HostClock, ANewLeadersTimeIsABoundOnceItsFirstEntryIsApplied) {
  EngineClock leader(kNow);
  leader.applied(engine(seconds(100)), kNow + seconds(3), false);
  EXPECT_FALSE(leader.binds()) << "another voter had that entry three seconds before";
  leader.applied(engine(seconds(101)), kNow + seconds(4), true);
  EXPECT_TRUE(leader.binds());
}

TEST(HostClock, AHostWhoseClockStoodStillTrustsItNoMore) {
  HostClock clock;
  clock.heard(engine(seconds(100)), kNow, kNow);
  clock.passed(engine(seconds(99)), kNow + seconds(1));
  EXPECT_EQ(clock.read(kNow + seconds(1)), engine(seconds(101)));
  clock.passed(engine(seconds(130)), kNow + seconds(2));
  EXPECT_EQ(clock.read(kNow + seconds(2)), std::nullopt)
      << "its machine was paused for half a minute";
  clock.heard(engine(seconds(131)), kNow + seconds(3), kNow + seconds(3));
  EXPECT_EQ(clock.read(kNow + seconds(3)), engine(seconds(131)));
}

TEST(HostClock, WhatNobodyCanMeanIsNotBelieved) {
  HostClock clock;
  clock.heard(Time{std::numeric_limits<std::int64_t>::max()}, kNow, kNow);
  clock.heard(Time{-1}, kNow, kNow);
  clock.heard(engine(seconds(1)), kNow + seconds(1), kNow);
  EXPECT_EQ(clock.read(kNow), std::nullopt);
}

}  // namespace host_clock_test
}  // namespace fettle::core
