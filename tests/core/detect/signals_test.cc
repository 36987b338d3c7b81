// Stories of one observer whose looks are read beside each other.
#include "core/detect/signals.h"

#include <gtest/gtest.h>

#include <functional>

namespace fettle::core {
namespace signals_test {

using std::chrono::milliseconds;
using std::chrono::seconds;

constexpr Question kCanary{FaultClass::Quality, From::Turn};

class Story {
 public:
  /// A look at its counters, some seconds after the one before.
  Outcome reads(Values readings, Duration later = seconds(5)) {
    now = now + later;
    return signals.outcome("chat", kProgress,
                           {"a", "progress", Outcome::Pass, now, {}, "", readings}, Outcome::Pass);
  }
  Outcome asks(const std::string& node, Duration took, Outcome seen = Outcome::Pass) {
    return signals.outcome("chat", kCanary, {node, "canary", seen, now, took, "", {}}, seen);
  }
  Signals signals;
  Time now{1};
};

Values engine(double heartbeat, double running, double waiting = 0, double memory = 0.5) {
  return {{kHeartbeat, heartbeat}, {kRunning, running}, {kWaiting, waiting}, {kMemory, memory}};
}

TEST(Signals, AHeartbeatThatStandsStillWithWorkIsNoProgress) {
  Story story;
  EXPECT_EQ(story.reads(engine(100, 3)), Outcome::Pass);
  EXPECT_EQ(story.reads(engine(200, 3)), Outcome::Pass);
  EXPECT_EQ(story.reads(engine(200, 3)), Outcome::Pass) << "5 s";
  EXPECT_EQ(story.reads(engine(200, 3)), Outcome::NoProgress) << "10 s";
  EXPECT_EQ(story.reads(engine(201, 3)), Outcome::Pass);
}

TEST(Signals, MemoryIsProgressOnlyIfItGrowsForTheSameRequests) {
  Story reads, hung;
  for (int i = 0; i < 9; ++i) EXPECT_EQ(reads.reads(engine(7, 1, 0, 0.1 * i)), Outcome::Pass);
  hung.reads(engine(7, 1, 0, 0.1));
  hung.reads(engine(7, 2, 0, 0.2));
  EXPECT_EQ(hung.reads(engine(7, 1, 0, 0.1)), Outcome::NoProgress) << "one came, and one left";
}

TEST(Signals, RequestsThatTheDirectorGaveCountAsWork) {
  Story story;
  Values hung = engine(200, 0);
  hung[kGiven] = 4.0;
  for (int i = 0; i < 2; ++i) EXPECT_EQ(story.reads(hung), Outcome::Pass);
  EXPECT_EQ(story.reads(hung), Outcome::NoProgress) << "it hung before it counted them";
}

TEST(Signals, ACanaryThatTimedOutIsWorkWhateverTheGaugesSay) {
  Story story;
  for (int i = 0; i < 2; ++i) story.reads(engine(200, 0));
  story.asks("a", seconds(10), Outcome::Timeout);
  for (int i = 0; i < 24; ++i) story.reads(engine(200, 0));
  EXPECT_FALSE(story.signals.assessment("a").counters.frozen);
  EXPECT_EQ(story.reads(engine(200, 0)), Outcome::NoProgress);
  EXPECT_TRUE(story.signals.assessment("a").counters.frozen) << "two minutes";
}

TEST(Signals, CountersThatHangWithTheCanaryStandStill) {
  Story story;
  const auto unreadable = [&story] {
    const Sample sample{.node = "a", .at = story.now, .latency = seconds(60)};
    story.now = story.now + seconds(60);
    return story.signals.outcome("chat", kProgress, sample, Outcome::Nothing);
  };
  story.reads(engine(100, 0));
  story.reads(engine(200, 0));
  EXPECT_EQ(unreadable(), Outcome::Nothing);
  story.asks("a", seconds(60), Outcome::Timeout);
  EXPECT_EQ(unreadable(), Outcome::NoProgress);
  EXPECT_FALSE(story.signals.assessment("a").counters.frozen);
  unreadable();
  EXPECT_TRUE(story.signals.assessment("a").counters.frozen);
}

TEST(Signals, CountersThatHangNeedNotHaveBeenSeenToMove) {
  Story story;
  story.reads(engine(100, 0));
  story.asks("a", seconds(60), Outcome::Timeout);
  const Sample late{.node = "a", .at = story.now, .latency = seconds(60)};
  EXPECT_EQ(story.signals.outcome("chat", kProgress, late, Outcome::Nothing), Outcome::NoProgress);
}

TEST(Signals, CountersThatWaitInOneQueueWithTheHealthPathShowNothing) {
  Story story;
  const auto late = [&story](const Question& question, Outcome seen) {
    const Sample sample{.node = "a", .at = story.now, .latency = seconds(20)};
    story.now = story.now + seconds(20);
    return story.signals.outcome("chat", question, sample, seen);
  };
  story.reads(engine(100, 0));
  story.reads(engine(200, 0));
  story.asks("a", seconds(60), Outcome::Timeout);
  late({FaultClass::Service, From::Each}, Outcome::Timeout);
  for (int i = 0; i < 4; ++i) EXPECT_EQ(late(kProgress, Outcome::Nothing), Outcome::Nothing);
  EXPECT_EQ(late(kProgress, Outcome::Nothing), Outcome::NoProgress) << "the health path responds";
}

TEST(Signals, AnIdleEngineIsWell) {
  Story story;
  for (int i = 0; i < 100; ++i) EXPECT_EQ(story.reads(engine(200, 0)), Outcome::Pass);
  EXPECT_EQ(story.reads(engine(200, 1)), Outcome::Pass) << "a request has only just come";
}

TEST(Signals, AnIdleEngineDoesNotSpeakForANodeWhoseCanaryGotNoAnswer) {
  Story story;
  for (int i = 0; i < 2; ++i) EXPECT_EQ(story.reads(engine(200, 0)), Outcome::Pass);
  EXPECT_EQ(story.asks("a", seconds(10), Outcome::Timeout), Outcome::Timeout);
  EXPECT_EQ(story.reads(engine(200, 0)), Outcome::Nothing) << "the canary never came to it";
  EXPECT_EQ(story.reads(engine(200, 1)), Outcome::Pass);
  EXPECT_EQ(story.reads(engine(230, 0)), Outcome::Pass);
  story.asks("a", milliseconds(100));
  EXPECT_EQ(story.reads(engine(230, 0)), Outcome::Pass);
}

TEST(Signals, NoProgressEndsOnlyWithGoodNews) {
  const std::vector<std::function<void(Story&)>> good_news{
      [](Story& story) { story.reads(engine(201, 0)); },
      [](Story& story) { story.asks("a", milliseconds(100)); },
      [](Story& story) { story.signals.outcome("chat", {}, {.node = "a"}, Outcome::Refused); }};
  for (const auto& comes : good_news) {
    Story story;
    const auto unreadable = [&story] {
      return story.signals.outcome("chat", kProgress, {.node = "a"}, Outcome::Nothing);
    };
    story.asks("a", milliseconds(100));
    for (int i = 0; i < 3; ++i) story.reads(engine(200, 3));
    EXPECT_EQ(story.reads(engine(200, 0)), Outcome::NoProgress) << "its clients gave up";
    story.asks("a", seconds(10), Outcome::Timeout);
    EXPECT_EQ(unreadable(), Outcome::NoProgress) << "its metrics hang too";
    comes(story);
    EXPECT_EQ(unreadable(), Outcome::Nothing);
  }
}

TEST(Signals, ARestartSetsTheHeartbeatBackAndIsNoStandstill) {
  Story story;
  for (const double heartbeat : {500.0, 500.0, 3.0, 3.0}) {
    EXPECT_EQ(story.reads(engine(heartbeat, 1)), Outcome::Pass);
  }
}

TEST(Signals, RequestsThatWaitWhileNoneRunsAndNoneUsesMemoryAreADeadlock) {
  Story story;
  for (int i = 0; i < 6; ++i) EXPECT_EQ(story.reads(engine(i, 0, 5, 0)), Outcome::Pass) << i;
  EXPECT_EQ(story.reads(engine(7, 0, 5, 0)), Outcome::NoProgress);
  EXPECT_EQ(story.reads(engine(8, 1, 5, 0.1)), Outcome::Pass);
}

TEST(Signals, WhatIsMissingSaysNothing) {
  Story story;
  for (int i = 0; i < 10; ++i) EXPECT_EQ(story.reads({{kRunning, 5.0}}), Outcome::Pass);
  for (int i = 0; i < 10; ++i) EXPECT_EQ(story.reads({{kWaiting, 5.0}}), Outcome::Pass);
}

TEST(Signals, AnEngineThatHasNoHeartbeatYetDoesNotStandStill) {
  Story story;
  story.reads(engine(200, 3));
  for (int i = 0; i < 9; ++i) EXPECT_EQ(story.reads({{kRunning, 0.0}}), Outcome::Pass) << i;
  EXPECT_EQ(story.reads(engine(200, 1)), Outcome::Pass) << "it has only just begun";
}

TEST(Signals, ACanaryWithoutAnAnswerFoundAFullEngineIfThatMovesMeanwhile) {
  Story story;
  story.reads(engine(100, 8, 20));
  const Time asked = story.now;
  EXPECT_EQ(story.asks("a", seconds(20), Outcome::Timeout), Outcome::Timeout) << "nobody looked";
  story.reads(engine(110, 8, 20));
  story.reads(engine(120, 8, 20));
  story.now = asked;
  EXPECT_EQ(story.asks("a", seconds(20), Outcome::Timeout), Outcome::Full);
  story.now = asked + seconds(20);
  EXPECT_EQ(story.asks("a", seconds(20), Outcome::Timeout), Outcome::Timeout) << "moved before";
}

TEST(Signals, AFullEngineCrawlsIfItsLoadDoesNotExplainTheWait) {
  Story story;
  for (int i = 0; i < 3; ++i) {
    for (const char* node : {"a", "b", "c"}) story.asks(node, milliseconds(100));
  }
  const Time asked = story.now;
  for (int i = 0; i < 3; ++i) story.reads(engine(i, 2, 1));
  story.now = asked;
  EXPECT_EQ(story.asks("a", seconds(20), Outcome::Timeout), Outcome::Crawls);
}

TEST(Signals, ObserversCanariesDoNotExcuseASlowNodeWhileTheyTakeNoTurns) {
  Story story;
  const auto watch_with = [&](Turn turn) {
    std::vector<Watch> watches;
    for (const char* node : {"a", "b", "c"})
      watches.push_back({.service = "chat", .node = node, .turn = turn});
    story.signals.watch(watches);
  };
  watch_with({.of = 3});
  for (const char* node : {"a", "b", "c"}) story.asks(node, milliseconds(200));
  watch_with({.called = true});
  story.reads(engine(1, 3));
  EXPECT_EQ(story.asks("a", seconds(4)), Outcome::Pass) << "they may be users' requests";
  story.reads(engine(2, 3));
  EXPECT_EQ(story.asks("a", seconds(4)), Outcome::Crawls);
}

TEST(Signals, ACanaryBehindLongPromptsFoundAFullEngineAlsoIfTwoLooksFellIntoOneStep) {
  Story story;
  for (const char* node : {"a", "b", "c"}) story.asks(node, milliseconds(100));
  const Time asked = story.now;
  for (const double memory : {0.1, 0.2}) story.reads(engine(7, 1, 3, memory), seconds(4));
  story.reads(engine(7, 1, 3, 0.2), seconds(1));
  const Time looked = std::exchange(story.now, asked);
  EXPECT_EQ(story.asks("a", seconds(10), Outcome::Timeout), Outcome::Full);
  story.now = looked;
  story.reads(engine(7, 1, 3, 0.2));
  story.now = asked;
  EXPECT_EQ(story.asks("a", seconds(15), Outcome::Timeout), Outcome::Timeout);
}

TEST(Signals, AQuickModelDoesNotCrawlByMilliseconds) {
  Story story;
  for (int i = 0; i < 5; ++i) {
    for (const char* node : {"a", "b", "c"}) story.asks(node, milliseconds(5));
  }
  EXPECT_EQ(story.asks("a", milliseconds(400)), Outcome::Pass);
}

TEST(Signals, AnEngineThatWasToldToRestDoesNotHang) {
  Story story;
  Values asleep = engine(200, 0, 3, 0);
  asleep[kAsleep] = 1.0;
  for (int i = 0; i < 10; ++i) EXPECT_EQ(story.reads(asleep), Outcome::Asleep);
  EXPECT_EQ(story.asks("a", seconds(10), Outcome::Timeout), Outcome::Nothing);
  EXPECT_EQ(story.asks("a", seconds(10), Outcome::CannotProbe), Outcome::CannotProbe);
  asleep[kAsleep] = 0.0;
  EXPECT_EQ(story.reads(asleep), Outcome::Pass) << "what waits there waits since it woke";
  EXPECT_EQ(story.asks("a", seconds(10), Outcome::Timeout), Outcome::Timeout);
}

TEST(Signals, WhatIsSlowEverywhereCrawlsNowhere) {
  Story story;
  for (int i = 0; i < 5; ++i) {
    for (const char* node : {"a", "b", "c"}) story.asks(node, milliseconds(100));
  }
  int crawls = 0;
  for (int i = 0; i < 10; ++i) {
    for (const char* node : {"a", "b", "c"}) {
      if (story.asks(node, seconds(3)) == Outcome::Crawls) ++crawls;
    }
  }
  EXPECT_LE(crawls, 2) << "until the peers have been asked too";
}

}  // namespace signals_test
}  // namespace fettle::core
