// Which runner a hang belongs to, and when its model counts as served again.
#include "core/detect/activity/runner_watch.h"

#include <gtest/gtest.h>

namespace fettle::core::runner_watch_test {
namespace {

using namespace std::chrono_literals;

struct TwoRunners : ::testing::Test {
  /// Two readings. Returns the suspect, whose PID is 0 if there is none.
  RunnerWatch::Suspect read(const std::vector<RunnerReading>& runners) {
    for (int i = 0; i < 2; ++i) watch.take(runners, now = now + 5s);
    return watch.suspect().value_or(RunnerWatch::Suspect{});
  }

  RunnerWatch watch;
  Time now = Time{} + 1h;
  RunnerReading a{.pid = 1, .file = "a", .is_loaded = true, .is_busy = true, .moved_at = now};
  RunnerReading b{.pid = 2, .file = "b", .is_loaded = true, .moved_at = now};
};

TEST_F(TwoRunners, OneIsASuspectOnlyBesideAnotherThatIsFine) {
  EXPECT_EQ(read({a}).pid, 0);
  EXPECT_EQ(read({a, b}).pid, 1);
  b.is_busy = true;
  EXPECT_EQ(read({a, b}).pid, 0);
  a.is_busy = b.is_busy = false;
  EXPECT_EQ(read({a, b}).pid, 0);
}

TEST_F(TwoRunners, ALoadGetsTwiceItsLastTime) {
  EXPECT_EQ(read({a, b}).loads_within, RunnerWatch::kUnseenLoad);
  a.pid = 3;
  read({{.pid = 3, .file = "a"}, b});
  now = now + 90s;
  EXPECT_EQ(read({a, b}).loads_within, 200s);
}

TEST_F(TwoRunners, AModelIsMissingUntilItsNewRunnerHasWorked) {
  watch.ended(read({a, b}), "chat", now);
  a.pid = 3;
  a.moved_at = b.moved_at = now;
  read({a, b});
  EXPECT_EQ(watch.missing_model(now), "chat");
  EXPECT_EQ(watch.missing_model(now + 1h), "");
  a.moved_at = now;
  read({a, b});
  EXPECT_EQ(watch.missing_model(now), "");
}

}  // namespace
}  // namespace fettle::core::runner_watch_test
