// A healthy engine is often silent. Only one that shows no work where it should is stalled.
#include <gtest/gtest.h>

#include "tests/core/detect/requests/gateway_fleet.h"

namespace fettle::core::stall_test {

using behind_gateway::Ask, behind_gateway::Fleet;
using std::chrono::milliseconds;
using std::chrono::minutes;
using std::chrono::seconds;

constexpr Duration kNever = Duration::max();
constexpr double kCpu = 400;  // bytes a second
constexpr Ask kUnstreamed{.due = TokensDue::Never, .tokens = 4000, .shown = 0};

Fleet idle(bool counters, double bytes_per_second = 1e6) {
  return Fleet({.counters = counters, .bytes_per_second = bytes_per_second, .gap = kNever});
}

/// The first node is neither named nor convicted, and its users' probe does not accuse it.
bool stays_clear(Fleet& fleet, Duration length) {
  return fleet.until(length, [&] {
    return fleet.is_named(0) || fleet.nodes[0].view.convicted != Conviction::None ||
           fleet.requests.say("a", fleet.now).outcome == Outcome::NoProgress;
  }) == kNever;
}

void says(Fleet& fleet, From from, Outcome counted, Values readings,
          const std::vector<double>& heartbeats_of_ranks = {}) {
  Sample sample{.node = "a",
                .probe = "p",
                .outcome = Outcome::Pass,
                .at = fleet.now,
                .readings = std::move(readings),
                .from = from};
  for (const double heartbeat : heartbeats_of_ranks) {
    const std::string rank = std::to_string(sample.ranks.size());
    sample.ranks[rank] = {{kHeartbeat, heartbeat}, {kRunning, 1.0}};
  }
  probed(fleet.requests, sample, counted);
}

TEST(NoStall, ALongResponseAtOneSlotWithRequestsAndCanariesBehindIt) {
  Fleet fleet({.counters = false, .gap = seconds(3)});
  fleet.nodes[0].one_slot = true;
  fleet.begin(0, kUnstreamed);
  for (int i = 0; i < 12; ++i) {
    EXPECT_TRUE(stays_clear(fleet, seconds(10)));
    fleet.begin(0, {.patience = seconds(30)});
  }
}

TEST(NoStall, ButItIsOneAfterHangAfter) {
  Fleet fleet = idle(false);
  fleet.nodes[0].hangs = true;
  fleet.begin(0, kUnstreamed);
  const Duration took = fleet.until_named(minutes(20));
  EXPECT_GE(took, kHangAfter - seconds(1));
  EXPECT_LE(took, kHangAfter + seconds(2));
}

TEST(NoStall, AToolCallThatIsHeldBack) {
  for (const bool counters : {true, false}) {
    Fleet fleet = idle(counters);
    fleet.nodes[0].one_slot = !counters;
    fleet.begin(0, {.due = TokensDue::Never, .tokens = 3000, .shown = 80});
    EXPECT_TRUE(stays_clear(fleet, minutes(2)));
  }
}

TEST(NoStall, ToolCallsMakeANodeNeitherSlowNorPatient) {
  Fleet fleet;
  for (int i = 0; i < 40; ++i)
    fleet.begin(0, {.due = TokensDue::Never, .tokens = 1500, .shown = 10});
  EXPECT_EQ(fleet.until(seconds(40), [&] { return fleet.nodes[0].diverted; }), kNever);
  fleet.setup.gap = kNever;
  fleet.begin(0, {.due = TokensDue::Never, .tokens = 1500, .shown = 10});
  fleet.run(seconds(40));
  fleet.begin(0);
  fleet.run(seconds(1));
  fleet.nodes[0].hangs = true;
  EXPECT_LE(fleet.until_named(minutes(1)), seconds(3));
}

TEST(NoStall, AStreamThatStopsWhileTheCountersMove) {
  Fleet fleet({.canary = false, .request_bytes = 100});
  fleet.setup.gap = kNever;
  fleet.begin(0, {.tokens = 3000, .shown = 80});
  EXPECT_TRUE(stays_clear(fleet, minutes(1)));
}

TEST(NoStall, AToolThatTheServerRunsWhileItsEngineIsIdle) {
  for (const bool canary : {true, false}) {
    Fleet fleet({.canary = canary, .gap = kNever});
    fleet.begin(0, {.due = TokensDue::Never, .outside = seconds(50)});
    EXPECT_TRUE(stays_clear(fleet, minutes(1)));
  }
}

TEST(NoStall, AModelThatLoads) {
  Fleet fleet = idle(false);
  fleet.nodes[0].hangs = true;
  fleet.begin(0, {.due = TokensDue::AfterFirst});
  fleet.begin(0, {.bytes = 100});
  EXPECT_TRUE(stays_clear(fleet, minutes(3)));
}

TEST(NoStall, AModelThatWasUnloadedSoonAfterItsLastUse) {
  Fleet fleet = idle(false);
  fleet.run(seconds(1));
  fleet.nodes[0].hangs = fleet.nodes[0].loads = true;
  fleet.begin(0, {.bytes = 100});
  EXPECT_TRUE(stays_clear(fleet, minutes(3)));
  fleet.nodes[0].loads = false;
  EXPECT_LE(fleet.until_named(minutes(1)), seconds(7)) << "it is loaded, and the canary waits too";
}

TEST(PromptTime, IsBoundedByACanaryThatIsNoStream) {
  PromptTime prompts;
  prompts.canary({.outcome = Outcome::Pass, .latency = milliseconds(20)});
  EXPECT_NEAR(prompts.explains(4000, true), 2, 0.01);
}

TEST(NoStall, ARequestThatHasWaitedBehindAnotherModel) {
  Fleet fleet = idle(false);
  fleet.begin(0, {.model = 2});
  fleet.run(seconds(1));
  fleet.begin(0, {.outside = seconds(40)});
  fleet.nodes[0].one_slot = true;
  fleet.setup.canary = false;
  EXPECT_TRUE(stays_clear(fleet, minutes(1)));
}

TEST(NoStall, ANewPromptOnACpuAfterManyFromTheCache) {
  for (const double speed : {kCpu, 5 * kCpu}) {
    for (const bool counters : {true, false}) {
      Fleet fleet = idle(counters, speed);
      fleet.begin(0, {.bytes = 3000});
      EXPECT_TRUE(stays_clear(fleet, seconds(10)));
      for (int i = 0; i < 40; ++i) {
        fleet.begin(0, {.bytes = 100'000, .cached = 99'950});
        EXPECT_TRUE(stays_clear(fleet, seconds(3)));
      }
      fleet.begin(0, {.bytes = 50, .tokens = 1000});
      fleet.run(seconds(2));
      fleet.begin(0, {.bytes = 100'000});
      EXPECT_TRUE(stays_clear(fleet, minutes(5))) << speed << " " << counters;
    }
  }
}

TEST(NoStall, APromptOnACpuOfWhichOnlyTheCacheOrNothingIsKnown) {
  for (const bool canary : {true, false}) {
    Fleet fleet({.canary = canary, .counters = canary, .bytes_per_second = kCpu, .gap = kNever});
    fleet.begin(0, {.bytes = 100'000, .cached = 99'990});
    fleet.run(seconds(5));
    for (int i = 0; i < 3; ++i) {
      fleet.begin(0, {.bytes = 100'000, .patience = seconds(30)});
      EXPECT_TRUE(stays_clear(fleet, seconds(31))) << canary;
    }
  }
}

TEST(NoStall, AnEngineThatGoesOnWithWhatItsClientHasLeft) {
  for (const Ask& left : {Ask{.bytes = 50'000}, kUnstreamed}) {
    Fleet fleet = idle(false);
    fleet.nodes[0].hangs = true;
    Ask ask = left;
    ask.patience = seconds(3);
    fleet.begin(0, ask);
    fleet.run(seconds(4));
    fleet.begin(0, {.bytes = 100});
    EXPECT_TRUE(stays_clear(fleet, seconds(25)));
  }
}

TEST(NoStall, ACompilation) {
  Fleet fleet;
  fleet.nodes[0].hangs = true;
  bool& prepares = fleet.requests.record().nodes.find("a")->activity.prepares;
  prepares = true;
  EXPECT_TRUE(stays_clear(fleet, minutes(1)));
  prepares = false;
  EXPECT_LE(fleet.until_named(minutes(1)), seconds(10));
}

TEST(NoStall, APauseThatAnotherGatewaysPromptExplains) {
  const auto until_named = [](SharedWork::State other) {
    Fleet fleet({.counters = false});
    fleet.requests.record().nodes.find("a")->elsewhere.hear({{"gpu2", {.state = other}}});
    fleet.nodes[0].hangs = true;
    return fleet.until_named(minutes(5));
  };
  EXPECT_LE(until_named(SharedWork::State::Unused), seconds(3));
  EXPECT_GT(until_named(SharedWork::State::Served), seconds(5));
  EXPECT_LT(until_named(SharedWork::State::Served), minutes(2));
}

TEST(Stall, CountersThatStandWithRequestsThatOweNoTokens) {
  Fleet fleet = idle(true);
  fleet.begin(0, kUnstreamed);
  fleet.run(seconds(10));
  fleet.nodes[0].hangs = true;
  EXPECT_LE(fleet.until_named(minutes(1)), seconds(5));
}

TEST(Stall, TheAssessmentHasItUntilTheNodeWorksAgain) {
  Fleet fleet({.counters = false});
  const Assessment& assessment = fleet.requests.record().nodes.find("a")->assessment;
  fleet.nodes[0].hangs = true;
  ASSERT_LE(fleet.until_named(minutes(1)), seconds(3));
  fleet.run(seconds(2));
  EXPECT_EQ(assessment.state, Assessment::State::Stalled);
  EXPECT_EQ(assessment.evidence, Assessment::Evidence::Requests);
  fleet.nodes[0].hangs = false;
  fleet.run(seconds(5));
  EXPECT_NE(assessment.state, Assessment::State::Stalled);
}

TEST(Stall, StreamsThatStopWhileTheCountersCannotBeRead) {
  Fleet fleet;
  fleet.nodes[0].hangs = fleet.nodes[0].blocks = true;
  EXPECT_LE(fleet.until_named(minutes(1)), seconds(3));
}

TEST(Stall, AStreamWithToolsThatStopsWhileTheCountersBlock) {
  Fleet fleet = idle(true);
  fleet.begin(0, {.due = TokensDue::Never, .tokens = 3000, .shown = 80});
  EXPECT_TRUE(stays_clear(fleet, seconds(20)));
  fleet.nodes[0].hangs = fleet.nodes[0].blocks = true;
  EXPECT_LE(fleet.until_named(minutes(1)), seconds(8));
}

TEST(NoStall, ACallThatIsHeldBackWhileTheCountersAreRefused) {
  Fleet fleet = idle(true);
  fleet.nodes[0].one_slot = true;
  fleet.begin(0, {.due = TokensDue::Never, .tokens = 3000, .shown = 80});
  fleet.run(seconds(5));
  fleet.nodes[0].blocks = true;
  says(fleet, From::Turn, Outcome::Nothing, {});
  EXPECT_TRUE(stays_clear(fleet, minutes(1)));
}

TEST(NoStall, APromptThatBlocksTheCountersBesideAStreamWithTools) {
  Fleet fleet = idle(true, kCpu);
  fleet.begin(0, {.bytes = 100, .due = TokensDue::Never, .tokens = 3000});
  fleet.run(seconds(5));
  fleet.begin(0, {.bytes = 20'000, .due = TokensDue::Never});
  fleet.nodes[0].blocks = true;
  EXPECT_TRUE(stays_clear(fleet, seconds(50)));
}

TEST(Stall, AgentsAloneShowHowFastPromptsAreRead) {
  constexpr Ask kTurn{.bytes = 300'000, .due = TokensDue::Never};
  Fleet fleet = idle(true);
  fleet.begin(0, kTurn);
  fleet.run(seconds(5));
  fleet.begin(0, kTurn);
  fleet.run(milliseconds(100));
  fleet.nodes[0].hangs = true;
  EXPECT_LE(fleet.until_named(minutes(1)), seconds(6));
}

TEST(Stall, AVerdictByOtherObserversCountsAfterThePromptsTime) {
  Fleet fleet({.canary = false, .counters = false, .gap = kNever});
  fleet.nodes[0].hangs = true;
  fleet.begin(0, kUnstreamed);
  EXPECT_TRUE(stays_clear(fleet, seconds(15)));
  fleet.watch.bad["a"] = Outcome::NoProgress;
  fleet.requests.watch(fleet.watch, fleet.now);
  EXPECT_TRUE(stays_clear(fleet, seconds(9)));
  EXPECT_LE(fleet.until_named(minutes(1)), seconds(2));
}

TEST(Stall, OneRankThatStandsBesideOthersThatWork) {
  Fleet fleet({.counters = false});
  for (const double steps : {1.0, 2.0, 3.0, 4.0, 5.0}) {
    const Outcome counted = steps < 3 ? Outcome::Pass : Outcome::NoProgress;
    says(fleet, From::Turn, counted, {{kHeartbeat, steps}}, {1, steps});
    fleet.run(seconds(5));
  }
  EXPECT_TRUE(fleet.is_named(0));
  says(fleet, From::Turn, Outcome::Pass, {{kHeartbeat, 7.0}}, {2, 6});
  fleet.run(seconds(1));
  EXPECT_FALSE(fleet.is_named(0));
}

TEST(Stall, OneModelThatStandsBesideAnother) {
  Fleet fleet({.canary = false, .counters = false});
  for (int i = 0; i < 8; ++i) fleet.begin(0, {.model = 2});
  fleet.run(seconds(1));
  fleet.nodes[0].hung_model = 2;
  EXPECT_LE(fleet.until_named(minutes(1)), seconds(12));
  fleet.run(seconds(1));
  EXPECT_EQ(fleet.nodes[0].overtaken, 8U);
}

TEST(Stall, AFrozenNodeWhoseStreamTheGatewayHasMovedDoesNotStayBusy) {
  for (const bool overtaken : {true, false}) {
    const Time start{1'000'000'000'000};
    WorkRecord record;
    Progress& node = record.balancer.progress;
    SilenceTest silence;
    node.ended({.ending = Ending::Whole, .speaks = true}, start);
    node.ended({.ending = Ending::Left,
                .speaks = true,
                .took = seconds(3),
                .bytes = 100,
                .streamed = true,
                .overtaken = overtaken},
               start + seconds(3));
    Evidence evidence = Evidence::None;
    for (Time now = start + seconds(3); now < start + seconds(40); now = now + seconds(1)) {
      silence.update(record, now);
      record.probes.count({.probe = "live", .at = now}, Outcome::Timeout);
      evidence = evidence_at(record, silence, {}, now, now);
    }
    EXPECT_EQ(evidence == Evidence::Answers, !overtaken) << "it may work on what a client has left";
  }
}

TEST(Stall, WaitsOfUsersAndCanariesAddUpAndCountOnceWhereTheyOverlap) {
  WorkRecord record;
  Progress& node = record.balancer.progress;
  SilenceTest silence;
  Time now = Time{} + minutes(1);
  node.worked(now);
  const auto waited_after_canary = [&](std::uint64_t users) {
    Sample canary;
    canary.at = now;
    canary.latency = minutes(1);
    canary.canary = true;
    canary.outcome = Outcome::Timeout;
    ServerLook server;
    server.running = users;
    while (now < canary.at + canary.latency) {
      now = now + seconds(1);
      node.counted({}, server, now);
      node.not_listed();
      silence.update(record, now);
    }
    silence.probed(canary, canary.outcome, record.balancer);
    node.probed(canary);
    silence.update(record, now);
    return silence.find(record, {}, 0, {}, true, Time{}, now).in_all;
  };
  silence.update(record, now = now + seconds(1));
  EXPECT_NEAR(waited_after_canary(1), 60, 0.5);
  node.excuse();
  now = now + minutes(10);
  EXPECT_NEAR(waited_after_canary(0), 120, 0.5) << "idle time is no wait";
}

TEST(Stall, AnAttemptThatIsOvertakenBesideOtherWorkHasFailed) {
  RequestTable table;
  for (const bool works : {true, false}) {
    table.ended({.ending = Ending::Left, .overtaken = true}, works, Time{1});
    EXPECT_EQ(table.by_end().back().result == RequestTable::Result::Failed, works);
  }
}

}  // namespace fettle::core::stall_test
