// The request judge behind the gateway: what it tells the gateway, and what it counts.
#include <gtest/gtest.h>

#include "tests/core/detect/requests/gateway_fleet.h"

namespace fettle::core::behind_gateway {

using std::chrono::minutes;
using Servers = std::vector<std::string>;

constexpr Duration kNot = Duration::max();
constexpr Duration kNoTraffic = Duration::max();

TEST(BehindGateway, HealthyNodesAreNeverNamed) {
  Fleet fleet({.warm_up = seconds(0)});
  fleet.run(seconds(1));
  const Suspicions none{.batching = {"a", "b", "c"}};
  EXPECT_EQ(fleet.until(minutes(2), [&] { return fleet.requests.suspicions() != none; }), kNot);
  EXPECT_EQ(Fleet({.counters = false}).requests.suspicions(), Suspicions{});
}

TEST(BehindGateway, AHangIsNamedWithinThreeSeconds) {
  for (const behind_gateway::Setup& setup : {behind_gateway::Setup{},
                                             {.canary = false, .request_bytes = 100},
                                             {.counters = false},
                                             {.diverts = false},
                                             {.request_bytes = 30'000},
                                             {.warm_up = seconds(1)}}) {
    Fleet fleet(setup);
    fleet.nodes[0].hangs = true;
    EXPECT_LE(fleet.until_named(minutes(1)), seconds(3));
    EXPECT_EQ(fleet.requests.suspicions().stalled, Servers{"a"});
  }
}

TEST(BehindGateway, TheFirstRequestEverIsEnoughToNameAHang) {
  for (const bool counters : {true, false}) {
    Fleet fleet({.canary = false, .counters = counters, .diverts = false, .gap = kNoTraffic});
    fleet.nodes[0].hangs = true;
    fleet.begin(0, {.bytes = 200});
    EXPECT_LE(fleet.until_named(minutes(1)), seconds(counters ? 4 : 7));
  }
}

TEST(BehindGateway, AHangIsDivertedAndConvictedThoughItsRequestsAreTakenAway) {
  for (const bool canary : {true, false}) {
    Fleet fleet({.canary = canary, .counters = false, .request_bytes = 100});
    const ServerView& view = fleet.nodes[0].view;
    fleet.nodes[0].hangs = true;
    fleet.run(seconds(4));
    EXPECT_EQ(view.suspected, DivertCause::Waiting);
    EXPECT_EQ(fleet.running(0), 0U);
    EXPECT_GT(fleet.requests.say("a", fleet.now).unanswered, 0U) << "its processes have work";
    EXPECT_LE(fleet.until(minutes(5), [&] { return view.convicted == Conviction::Stalled; }),
              seconds(25));
    EXPECT_LE(fleet.until(minutes(10), [&] { return view.pending == Pending::Hung; }), minutes(4));
  }
}

TEST(BehindGateway, ASuspicionKeepsTheFiguresThatBeganIt) {
  Fleet fleet({.counters = false, .request_bytes = 100});
  const ServerView& view = fleet.nodes[0].view;
  EXPECT_FALSE(view.measurement);
  fleet.nodes[0].hangs = true;
  fleet.run(seconds(4));
  const Measurement figures = view.measurement.value_or(Measurement{});
  EXPECT_EQ(figures.key, "outlier.pause");
  EXPECT_GE(figures.measured, figures.limit);
  EXPECT_GT(figures.limit, figures.usual.value_or(HUGE_VAL));
  fleet.run(seconds(4));
  EXPECT_EQ(view.measurement, figures) << "each change would cost a log entry";
}

TEST(BehindGateway, AHangIsConvictedWithoutDiversions) {
  Fleet fleet({.canary = false, .diverts = false, .request_bytes = 100});
  fleet.nodes[0].hangs = true;
  fleet.run(seconds(25));
  EXPECT_EQ(fleet.nodes[0].view.convicted, Conviction::Stalled);
}

TEST(BehindGateway, OnePauseConvictsNoNodeAndTeachesNoPatience) {
  for (const bool canary : {true, false}) {
    Fleet fleet({.canary = canary, .diverts = canary, .request_bytes = 100});
    for (int round = 0; round < 4; ++round) {
      fleet.nodes[0].hangs = true;
      EXPECT_LE(fleet.until_named(minutes(1)), seconds(2));
      fleet.run(seconds(2));
      fleet.nodes[0].hangs = false;
      fleet.run(seconds(2));
      EXPECT_FALSE(fleet.is_named(0));
      EXPECT_EQ(fleet.until(minutes(1),
                            [&] { return fleet.nodes[0].view.convicted != Conviction::None; }),
                kNot);
    }
  }
}

TEST(BehindGateway, WithoutACanaryTheNameEndsWithTheRequestsThatWaited) {
  Fleet fleet({.canary = false, .diverts = false, .gap = kNoTraffic});
  fleet.nodes[0].hangs = true;
  fleet.begin(0, {.bytes = 200});
  fleet.run(seconds(6));
  EXPECT_EQ(fleet.nodes[0].overtaken, 1U);
  EXPECT_FALSE(fleet.is_named(0));
}

TEST(BehindGateway, ALongPromptExplainsSilenceButMakesNoNodePatient) {
  Fleet fleet;
  fleet.nodes[0].bytes_per_second = 50'000;
  fleet.begin(0, {.bytes = 400'000});
  EXPECT_EQ(fleet.until(seconds(20), [&] { return fleet.is_named(0) || fleet.nodes[0].diverted; }),
            kNot);
  fleet.nodes[0].hangs = true;
  EXPECT_LE(fleet.until_named(minutes(1)), seconds(3));
}

TEST(BehindGateway, ALongPromptExplainsAHangOnlyForItsTime) {
  Fleet fleet({.counters = false});
  fleet.nodes[0].hangs = true;
  fleet.begin(0, {.bytes = 40'000});
  const Duration took = fleet.until_named(minutes(1));
  EXPECT_GE(took, seconds(25)) << "1,000 times the canary's prompt";
  EXPECT_LE(took, seconds(28));
}

TEST(BehindGateway, ALongPromptExplainsOnlyOneStepOfCountersThatStand) {
  Fleet fleet({.request_bytes = 30'000});
  fleet.nodes[0].hangs = true;
  fleet.begin(0, {.bytes = 800'000});
  EXPECT_LE(fleet.until_named(minutes(1)), seconds(4));
}

TEST(BehindGateway, ALongPromptThatComesDuringASilenceExplainsNothing) {
  Fleet fleet;
  fleet.nodes[0].hangs = true;
  fleet.run(milliseconds(750));
  fleet.begin(0, {.bytes = 400'000});
  EXPECT_LE(fleet.until_named(minutes(1)), seconds(2));
}

TEST(BehindGateway, ASlowNodeIsNamedAsSlowAndNotAsStalled) {
  Fleet fleet({.diverts = false});
  fleet.nodes[0].slower = 16;
  const Suspicions& named = fleet.requests.suspicions();
  EXPECT_LE(fleet.until(minutes(1), [&] { return !named.slow.empty(); }), seconds(15));
  EXPECT_EQ(named.slow, Servers{"a"});
  EXPECT_EQ(fleet.nodes[0].overtaken, 0U);
}

TEST(BehindGateway, ANodeThatGoesOnSlowlyAfterAPauseIsNamedAsSlow) {
  Fleet fleet({.canary = false, .diverts = false});
  fleet.nodes[0].hangs = true;
  ASSERT_NE(fleet.until_named(minutes(1)), kNot);
  fleet.run(seconds(1));
  fleet.nodes[0].hangs = false;
  fleet.nodes[0].slower = 16;
  const Suspicions& named = fleet.requests.suspicions();
  EXPECT_LE(fleet.until(minutes(1), [&] { return !named.slow.empty(); }), seconds(20));
  EXPECT_EQ(named.slow, Servers{"a"});
}

TEST(BehindGateway, ALongPromptExplainsSlownessOnlyForItsTime) {
  const auto until_confirmed = [](std::uint64_t bytes) {
    Fleet fleet({.counters = false, .diverts = false, .request_bytes = 100});
    fleet.nodes[0].slower = 16;
    fleet.begin(0, {.bytes = bytes});
    return fleet.until(minutes(10), [&] {
      const Outcome outcome = fleet.requests.say("a", fleet.now).outcome;
      return outcome == Outcome::Slow || outcome == Outcome::Crawls;
    });
  };
  EXPECT_LE(until_confirmed(100), seconds(45));
  const Duration behind_prompt = until_confirmed(160'000);
  EXPECT_GE(behind_prompt, seconds(80)) << "4,000 times the canary's prompt, which fades";
  EXPECT_LE(behind_prompt, minutes(5));
}

TEST(BehindGateway, AFailingNodeIsNamedWhileItsFirstErrorIsHeld) {
  for (const Duration gap : {Duration{milliseconds(125)}, kNoTraffic}) {
    Fleet fleet({.gap = gap, .warm_up = seconds(20)});
    fleet.nodes[0].errs = true;
    fleet.begin(0);
    EXPECT_LE(fleet.until(minutes(1), [&] { return !fleet.requests.suspicions().failing.empty(); }),
              milliseconds(1500));
    EXPECT_EQ(fleet.requests.suspicions().failing, Servers{"a"});
  }
}

TEST(BehindGateway, OneErrorAtAWellNodeNamesNone) {
  Fleet fleet;
  fleet.requests.heard({.server = "a",
                        .client = 1,
                        .kind = 7,
                        .ending = Ending::Failed,
                        .speaks = true,
                        .status = 500,
                        .is_attempt = true},
                       fleet.now);
  EXPECT_EQ(fleet.until(seconds(10), [&] { return !fleet.requests.suspicions().failing.empty(); }),
            kNot);
}

TEST(BehindGateway, ANodeIsFullWhileItsEngineHasAQueue) {
  Fleet fleet({.counters = false});
  const auto reads = [&](double waiting) {
    probed(fleet.requests,
           {.node = "b",
            .probe = "progress",
            .outcome = Outcome::Pass,
            .at = fleet.now,
            .readings = {{kWaiting, waiting}},
            .from = From::Turn},
           Outcome::Pass);
    fleet.run(seconds(1));
    return fleet.requests.suspicions().full;
  };
  EXPECT_EQ(reads(3), Servers{"b"});
  EXPECT_EQ(reads(0), Servers{});
  EXPECT_EQ(reads(1), Servers{"b"});
  fleet.run(JudgedNode::kQueueLastsFor);
  EXPECT_EQ(fleet.requests.suspicions().full, Servers{}) << "an old reading says nothing";
}

TEST(BehindGateway, AFailedAttemptIsNoLoss) {
  Fleet fleet;
  fleet.nodes[0].errs = true;
  fleet.run(seconds(3));
  for (const HarmSpell& spell : fleet.view.asked.spells)
    EXPECT_EQ(spell.harm.lost.failed + spell.harm.lost.cut, 0U);
}

TEST(BehindGateway, SavesThatFollowEachOtherAreToldTogether) {
  Fleet fleet;
  const auto save_each_second = [&](int times) {
    for (int i = 0; i < times; ++i) {
      fleet.requests.rescued({.server = "a", .result = Rescue::Continued}, fleet.now);
      fleet.run(seconds(1));
    }
  };
  save_each_second(3);
  EXPECT_EQ(fleet.view.saved, Saves{});
  fleet.run(UserRequests::kSavesSettleIn);
  EXPECT_EQ(fleet.view.saved, Saves{.continued = 3});
  save_each_second(20);
  EXPECT_GE(fleet.view.saved.continued, 18U) << "they never pause";
}

}  // namespace fettle::core::behind_gateway
