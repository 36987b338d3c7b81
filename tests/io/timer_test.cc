// Timers on the clock, and the lag that a loop reads from its timers.
#include "io/loop/timer.h"

#include <gtest/gtest.h>

#include <algorithm>
#include <thread>
#include <vector>

namespace fettle::io::timer_test {

using std::chrono::milliseconds;

TEST(Ticking, ComesOnceForEachMultipleOfItsInterval) {
  constexpr core::Duration kEvery = milliseconds(100);
  Loop loop;
  Timer timer(loop);
  std::vector<core::Time> ticks;
  std::this_thread::sleep_for(rounded_up(Loop::now(), kEvery) + (kEvery / 2) - Loop::now());
  timer.start_ticking(kEvery, [&] {
    ticks.push_back(Loop::now() + milliseconds(2));  // it may be that early
    if (ticks.size() == 8) loop.stop();
  });
  loop.run();
  const auto multiple = [&](core::Time at) { return at.ns / kEvery.count(); };
  EXPECT_EQ(std::ranges::adjacent_find(ticks, {}, multiple), ticks.end());
  const auto is_on_time = [&](core::Time at) {
    return at.ns % kEvery.count() < kEvery.count() / 4;
  };
  EXPECT_GE(std::ranges::count_if(ticks, is_on_time), 3) << "a busy machine delays some";
}

TEST(Lag, IsSeenByAllTimersAfterAStallAndEndsWithTheNextOneOnTime) {
  constexpr milliseconds kStall(600);
  Loop loop;
  Timer stalls(loop), early(loop), late(loop), later(loop);
  core::Duration after_stall{0};
  stalls.start(milliseconds(1), [&] {
    early.start(milliseconds(1), [] {});
    late.start(kStall, [&] {
      after_stall = loop.lag();
      later.start(2 * Loop::kLagLastsFor, [&] { loop.stop(); });
    });
    std::this_thread::sleep_for(kStall + milliseconds(5));
  });
  loop.run();
  EXPECT_GE(after_stall, kStall);
  EXPECT_LT(loop.lag(), kStall);
  EXPECT_GE(loop.lag_max(), kStall);
}

}  // namespace fettle::io::timer_test
