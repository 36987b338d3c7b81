// When counters that stand still confirm a hang on the node's own host, and when they must not.
#include <gtest/gtest.h>

#include "core/detect/signals.h"
#include "core/detect/slot_progress.h"

namespace fettle::core::step_limit_test {

using std::chrono::milliseconds;
using std::chrono::minutes;
using std::chrono::seconds;

constexpr int kNot = -1;
constexpr Slot kWriting{.busy = true, .task = 1, .written = 9, .read = 50, .held = 59};
constexpr Slot kReading{.busy = true, .task = 1, .read = 6144, .held = 8192};

/// Reads the processes and the counters of one node every second.
class Steps : public ::testing::Test {
 protected:
  Steps() { watch({}); }
  void watch(const Options& options) {
    const ProbeSpec probe{
        .from = kProgress.from, .fault_class = kProgress.fault_class, .options = options};
    signals.watch({{.service = "chat", .node = "a", .probes = {probe, {.kind = "process"}}}});
  }
  Outcome canary(Outcome outcome, Duration first_token = milliseconds(20)) {
    const Sample sample{.node = "a",
                        .outcome = outcome,
                        .at = now,
                        .readings = {{"ttft", first_token}, {"tpot", Duration(milliseconds(10))}}};
    return signals.outcome("chat", kCanary, sample, outcome);
  }
  void learn(Duration first_token) {
    hung_within(1);
    canary(Outcome::Pass, first_token);
  }
  /// The seconds from the first reading until the hang is confirmed, or kNot.
  int hung_within(int limit) {
    for (int second = 0; second < limit; ++second) {
      now = now + seconds(1);
      Sample sample{.node = "a", .outcome = Outcome::Pass, .at = now, .readings = metrics};
      if (slot) {
        silent ? server.unanswered() : server.take({*slot}, now);
        sample.step = counters.add(std::array<const SlotProgress*, 1>{&server}, sample.readings);
      }
      sample.step.model = model;
      sample.step.may_prepare = may_prepare(sample.step, users, multimodal, 1);
      sample.step.unread_bytes = users.unread_bytes;
      if (readable) progress = signals.outcome("chat", kProgress, sample, Outcome::Pass);
      host.at = now;
      host.cpu += cpu;
      sample.processes = {host};
      sample.host.life = life;
      signals.processes("chat", sample);
      if (sample.outcome == Outcome::NoProgress) return second;
    }
    return kNot;
  }

  std::optional<Slot> slot = Slot{.read = 0};
  Values metrics;
  ProcessSample host{.gpu = GpuUse::NoGpu, .is_engine = true, .port_open = true};
  Duration cpu = seconds(1);  // in each second
  UsersSay users;
  std::uint64_t life = 1, model = 0;
  bool silent = false, readable = true, multimodal = false;
  Outcome progress = Outcome::Nothing;
  Time now = Time{} + minutes(100);
  SlotProgress server;
  SlotCounters counters;
  Signals signals;
};

TEST_F(Steps, AHangInAResponseTakes40SecondsAlsoOnASlowMachine) {
  learn(seconds(2));
  multimodal = true;
  slot = kWriting;
  EXPECT_EQ(hung_within(100), 40);
  EXPECT_EQ(signals.limit("a"), (AppliedLimit{HangLimit::Steps, seconds(40)}));
  ++life;
  EXPECT_EQ(hung_within(30), kNot) << "a new process";
}

TEST_F(Steps, APromptGetsFiveBatchesAtItsDepth) {
  learn(milliseconds(200));
  slot = kReading;
  EXPECT_EQ(hung_within(80), kNot);
  EXPECT_EQ(progress, Outcome::Pass);
  EXPECT_EQ(canary(Outcome::Timeout), Outcome::Timeout) << "so `hang_after` stays a bound";
  EXPECT_EQ(hung_within(600), 205 - 80);
}

TEST_F(Steps, ACanaryThatWaitedInAQueueBoundsAStepByItsOtherTokens) {
  learn(seconds(50));
  slot = kReading;
  EXPECT_EQ(hung_within(600), 205);
}

TEST_F(Steps, ALongStepThatEndedLengthensTheLimit) {
  learn(milliseconds(10));
  slot = kReading;
  EXPECT_EQ(hung_within(31), kNot);
  ++slot->task;
  EXPECT_EQ(hung_within(600), 150);
}

TEST_F(Steps, TheSpeedOfAnotherModelCountsForNothing) {
  learn(milliseconds(10));
  ++model;
  slot = kReading;
  EXPECT_EQ(hung_within(600), kNot);
  EXPECT_EQ(signals.limit("a"), AppliedLimit{HangLimit::Silence});
  EXPECT_FALSE(signals.assessment("a").counters.frozen);
}

TEST_F(Steps, SlotsThatDoNotRespondMayBeReadingAWholeBatch) {
  learn(milliseconds(200));
  silent = true;
  EXPECT_EQ(hung_within(600), 103);
}

TEST_F(Steps, ABatchThatTheGatewayHasNotSentGetsTwoStepsAndNotFive) {
  learn(milliseconds(200));
  users.unread_bytes = 300;
  silent = true;
  EXPECT_EQ(hung_within(600), 41);
}

TEST_F(Steps, ALongPromptAtTheGatewayGetsFiveSteps) {
  learn(milliseconds(200));
  users.unread_bytes = 2000;
  silent = true;
  EXPECT_EQ(hung_within(600), 103);
}

TEST_F(Steps, APromptThatASlotHasShownGetsFiveStepsWhoeverSentIt) {
  learn(milliseconds(200));
  users.unread_bytes = 0;
  slot = Slot{.busy = true, .task = 1, .read = 0, .held = 0};
  hung_within(1);
  silent = true;
  EXPECT_EQ(hung_within(600), 102);
}

TEST_F(Steps, EachResponseOfAnOldReleaseIsAStep) {
  learn(milliseconds(10));
  slot = Slot{.busy = true, .task = 1};
  EXPECT_EQ(hung_within(600), kNot);
}

TEST_F(Steps, IdleSlotsConfirmNothingWhileACanaryWaitsForALoad) {
  learn(milliseconds(10));
  EXPECT_EQ(canary(Outcome::Timeout), Outcome::Timeout);
  EXPECT_EQ(hung_within(600), kNot);
  EXPECT_EQ(progress, Outcome::Nothing);
}

TEST_F(Steps, TheHostMustSeeTheEngine) {
  slot = kWriting;
  host.is_whole = false;
  EXPECT_EQ(hung_within(300), kNot);
}

TEST_F(Steps, ACompilationThatHasEndedIsNoLongStep) {
  slot = kWriting;
  host.compiles = true;
  EXPECT_EQ(hung_within(300), kNot);
  host.compiles = false;
  hung_within(1);
  ++slot->task;
  EXPECT_EQ(hung_within(100), 40);
}

TEST_F(Steps, OldReadingsConfirmNothing) {
  slot = kWriting;
  hung_within(39);
  readable = false;
  EXPECT_EQ(hung_within(300), kNot);
}

TEST_F(Steps, OnlyAPictureFromBeforeTheStandstillExplainsIt) {
  learn(milliseconds(10));
  slot = kReading;
  multimodal = true;
  EXPECT_EQ(hung_within(300), kNot) << "no gateway shows the request";
  ++slot->task;
  users = {.running = 1, .prepares = true};
  EXPECT_EQ(hung_within(300), kNot);
  ++slot->task;
  users.prepares = false;
  hung_within(10);
  users.prepares = true;
  EXPECT_EQ(hung_within(300), 30);
}

TEST_F(Steps, AnOperatorsLongestPrefillWins) {
  const Options options{{"longest_prefill", Duration(minutes(3))}};
  watch(options);
  slot = kWriting;
  EXPECT_EQ(hung_within(180), kNot);
  EXPECT_FALSE(signals.assessment("a").counters.frozen);
  hung_within(1);
  EXPECT_TRUE(signals.assessment("a").counters.frozen);
}

TEST_F(Steps, AGaugeIsWorkOnlyOnceACanaryTimesOut) {
  slot.reset();
  metrics = {{kHeartbeat, 7.0}, {kRunning, 1.0}, {kMemory, 0.1}};
  learn(milliseconds(30));
  EXPECT_EQ(hung_within(45), kNot);
  canary(Outcome::Timeout);
  canary(Outcome::Full);
  EXPECT_EQ(hung_within(1), 0);
}

TEST_F(Steps, AnIdleEngineWhoseQueueIsFullHangsAfter20Seconds) {
  slot.reset();
  metrics = {{kHeartbeat, 7.0}, {kRunning, 1.0}, {kMemory, 0.1}};
  learn(milliseconds(30));
  host.has_details = true;
  cpu = milliseconds(1);
  EXPECT_EQ(hung_within(30), kNot) << "its gauges may be stale";
  canary(Outcome::Full);
  EXPECT_EQ(hung_within(1), 0);
}

TEST_F(Steps, AllOfACanaryWithoutTokensMayBeTheTimeOfItsPrompt) {
  slot.reset();
  metrics = {{kHeartbeat, 7.0}, {kRunning, 1.0}, {kMemory, 0.1}};
  hung_within(1);
  const Sample embedding{
      .node = "a", .outcome = Outcome::Pass, .at = now, .latency = milliseconds(200)};
  signals.outcome("chat", kCanary, embedding, Outcome::Pass);
  canary(Outcome::Timeout);
  EXPECT_EQ(hung_within(120), kNot);
  EXPECT_EQ(signals.limit("a"), (AppliedLimit{HangLimit::Steps, seconds(160)}));
}

TEST_F(Steps, ACanaryThatOnlyLoadedItsModelShowsNoSpeed) {
  learn(milliseconds(200));
  signals.outcome("chat", kCanary, {.node = "a", .outcome = Outcome::Pass, .at = now},
                  Outcome::Pass);
  slot = kReading;
  EXPECT_EQ(hung_within(600), 205);
}

TEST_F(Steps, ASlowEngineWithoutSlotsGetsMoreThanTwoMinutesForItsFirstBatch) {
  slot.reset();
  metrics = {{kHeartbeat, 7.0}, {kRunning, 1.0}, {kMemory, 0.1}};
  learn(seconds(1));
  canary(Outcome::Timeout);
  EXPECT_EQ(hung_within(300), kNot);
  EXPECT_FALSE(signals.assessment("a").counters.frozen);
  metrics[kMemory] = 0.2;
  hung_within(1);
  EXPECT_EQ(canary(Outcome::Timeout), Outcome::Full);
}

TEST(SlotCounters, AModelThatWorksHidesNoneThatHangs) {
  SlotProgress hung, working;
  SlotCounters counters;
  Slot slot = kWriting;
  for (int i = 1; i < 5; ++i) {
    ++slot.task;
    hung.take({kWriting}, Time{i});
    working.take({slot}, Time{i});
    Values readings;
    counters.add(std::array<const SlotProgress*, 2>{&working, &hung}, readings);
    EXPECT_EQ(readings, (Values{{kHeartbeat, 0.0}, {kRunning, 2.0}}));
  }
}

}  // namespace fettle::core::step_limit_test
