// The assessment of a node: its state, its beginning and its deadline.
#include "core/detect/activity/assess.h"

#include <gtest/gtest.h>

#include "tests/core/detect/requests/activity_rig.h"

namespace fettle::core::activity_test {

using Evidence = Assessment::Evidence;

/// An engine at which a user's request waits, and to which no canary is sent.
struct Loading : Engine {
  Loading() {
    now.io = 0;
    now.requests_run = true;
    now.work.waits_since = now.at;
  }
};

TEST(Assessment, EachStateHasItsSign) {
  Engine engine;
  const Assessment& found = engine.record.assessment;
  engine.run(60);
  EXPECT_EQ(found.state, ProgressState::Idle);
  engine.run(1, kBusy, [](auto& one, int) { one.served_at = one.at; });
  EXPECT_EQ(found.state, ProgressState::Working);
  engine.stands().run(20, kBusy, [](auto& one, int) { one.compiles = true; });
  EXPECT_EQ(found.state, ProgressState::Preparing);
  engine.now.compiles = false;
  engine.run(31, kBusy);
  EXPECT_EQ(found.state, ProgressState::Stalled);
  engine.run(10, kBusy);
  EXPECT_TRUE(found.hangs_by(Evidence::Counters));
  engine.slots->readings[kAsleep] = 1.0;
  engine.run(1, kBusy);
  EXPECT_EQ(found.state, ProgressState::Asleep);
}

TEST(Assessment, ItsDeadlineIsWhenTheHangIsConfirmed) {
  for (const Duration cpu : {kBusy, Duration{0}}) {
    Engine engine;
    const Time began = engine.now.at;
    engine.stands(GpuUse::Idle).run(cpu == kBusy ? 60 : 19, cpu);
    const Assessment before = engine.record.assessment;
    EXPECT_EQ(before.state, ProgressState::Stalled);
    EXPECT_EQ(before.since, began);
    const Time now = engine.now.at;
    const Time hung_at = now + seconds(engine.run(100, cpu));
    EXPECT_EQ(hung_at, began + seconds(cpu == kBusy ? 120 : 20));
    if (cpu == kBusy) {
      EXPECT_EQ(before.deadline, hung_at);
    }
  }
}

/// A hang that holds llama.cpp's lock blocks /props, so no canary is sent.
TEST(Assessment, ABusySlotIsWorkAtIdleProcesses) { EXPECT_EQ(Engine().stands().run(60), 20); }

TEST(Assessment, TakingRequestsIsNoWork) {
  const auto hung_after = [](std::uint64_t clients) {
    return Engine().stands().run(60, milliseconds(5), [=](auto& one, int second) {
      one.new_clients = second % 2 == 0 ? clients : 0;
      one.cpu += milliseconds(second % 2 == 0 ? 22 : 0);
    });
  };
  EXPECT_EQ(hung_after(1), 20);
  EXPECT_EQ(hung_after(0), 40) << "the same CPU time without a cause";
}

TEST(Assessment, AnEngineThatWasPausedDoesNotHang) {
  Loading engine;
  engine.stands();
  engine.slots->readings[kAsleep] = 1.0;
  EXPECT_EQ(engine.run(900), 0);
}

/// A program that starts maps its libraries, which looks like a load.
TEST(Assessment, TheTimeThatOneSignEarnsIsNotAddedToTheLimit) {
  const auto maps_once = [](auto& one, int second) {
    if (second == 1) one.mapped_bytes += 8 * kMiB;
  };
  EXPECT_EQ(Engine().stands().run(100, kBusy, maps_once), 41);
}

TEST(Assessment, TheTimeBetweenTheSignsOfALoadCountsForNothing) {
  const auto maps_in_bursts = [](auto& one, int second) {
    if (second % 25 == 1 && second <= 201) one.mapped_bytes += 8 * kMiB;
  };
  EXPECT_EQ(Engine().stands().run(400, kBusy, maps_in_bursts), 241);
}

TEST(StuckLoad, UsersWhoWaitAtIdleProcessesConfirmItAfterTwoMinutes) {
  Loading engine;
  EXPECT_EQ(engine.run(60), 0);
  EXPECT_EQ(engine.rule.report().limit, (AppliedLimit{HangLimit::Idle, minutes(2)}));
  EXPECT_EQ(engine.run(100), 60);
}

TEST(StuckLoad, UsersMayGiveUpAndTryAgain) {
  const auto retries = [](auto& one, int second) {
    if (second % 30 == 0) one.work.waits_since = kNever;
    if (second % 30 == 5) one.work.waits_since = one.at;
    one.requests_run = one.work.waits_since != kNever;
  };
  EXPECT_EQ(Loading().run(300, milliseconds(1), retries), 125);
}

TEST(StuckLoad, AFewPagesOfCodeThatAreReadOnceAreNoWork) {
  const auto reads_once = [](auto& one, int second) {
    if (second == 100 || second == 101) one.disk_reads += 3 * kMiB / 4;
  };
  EXPECT_EQ(Loading().run(300, milliseconds(1), reads_once), 120);
}

TEST(StuckLoad, BesideAnUnreadableGpuItTakesHangAfter) {
  Loading engine;
  engine.now.gpu = GpuUse::Unknown;
  EXPECT_NEAR(engine.run(900), 600, 2);
}

TEST(StuckLoad, AnyWorkOrAnyDoubtExplainsTheWait) {
  const std::map<std::string, Each> signs{
      {"a slow disk", [](auto& one, int) { one.waits_for_disk = true; }},
      {"slow reads", [](auto& one, int at) { one.disk_reads += at % 9 == 0 ? 4096U : 0U; }},
      {"a slow download", [](auto& one, int at) { one.loaded_bytes = at % 100 == 0 ? 1500 : 0; }},
      {"a remote model", [](auto& one, int) { one.asked_at = one.work.waits_since; }},
      {"a client such as ssh", [](auto& one, int) { one.io.reset(); }},
      {"a hidden container", [](auto& one, int) { one.is_whole = false; }},
      {"a canary that passes", [](auto& one, int) { one.canary_responded = one.at; }}};
  for (const auto& [name, sign] : signs)
    EXPECT_EQ(Loading().run(900, milliseconds(1), sign), 0) << name;
}

}  // namespace fettle::core::activity_test
