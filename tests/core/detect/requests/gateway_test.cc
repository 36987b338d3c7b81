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
  EXPECT_EQ(fleet.until(minutes(2), [&] { return fleet.requests.suspicions() != Suspicions{}; }),
            kNot);
}

TEST(BehindGateway, AHangIsNamedWithinThreeSeconds) {
  for (const behind_gateway::Setup& setup : {behind_gateway::Setup{},
                                             {.canary = false},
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
  Fleet fleet({.canary = false, .diverts = false, .gap = kNoTraffic});
  fleet.nodes[0].hangs = true;
  fleet.begin(0, 2000);
  EXPECT_LE(fleet.until_named(minutes(1)), seconds(3));
}

TEST(BehindGateway, AHangIsDivertedAndConvictedThoughItsRequestsAreTakenAway) {
  for (const bool canary : {true, false}) {
    Fleet fleet({.canary = canary});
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

TEST(BehindGateway, AHangIsConvictedWithoutDiversions) {
  Fleet fleet({.canary = false, .diverts = false});
  fleet.nodes[0].hangs = true;
  fleet.run(seconds(25));
  EXPECT_EQ(fleet.nodes[0].view.convicted, Conviction::Stalled);
}

TEST(BehindGateway, OnePauseConvictsNoNodeAndTeachesNoPatience) {
  for (const bool canary : {true, false}) {
    Fleet fleet({.canary = canary, .diverts = canary});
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
  fleet.begin(0, 2000);
  fleet.run(seconds(5));
  EXPECT_EQ(fleet.nodes[0].overtaken, 1U);
  EXPECT_FALSE(fleet.is_named(0));
}

TEST(BehindGateway, ALongPromptExplainsSilenceButMakesNoNodePatient) {
  Fleet fleet;
  fleet.nodes[0].bytes_per_second = 50'000;
  fleet.begin(0, 400'000);
  EXPECT_EQ(fleet.until(seconds(20), [&] { return fleet.is_named(0) || fleet.nodes[0].diverted; }),
            kNot);
  fleet.nodes[0].hangs = true;
  EXPECT_LE(fleet.until_named(minutes(1)), seconds(3));
}

TEST(BehindGateway, ALongPromptExplainsAHangOnlyForItsTime) {
  Fleet fleet;
  fleet.nodes[0].hangs = true;
  fleet.begin(0, 208'000);
  const Duration took = fleet.until_named(minutes(1));
  EXPECT_GE(took, seconds(10));
  EXPECT_LE(took, seconds(12));
}

TEST(BehindGateway, ALongPromptBesideWhichStreamsWentOnExplainsLittle) {
  Fleet fleet;
  fleet.nodes[0].chunks = true;
  fleet.nodes[0].bytes_per_second = 50'000;
  fleet.begin(0, 400'000);
  fleet.run(seconds(3));
  fleet.nodes[0].hangs = true;
  EXPECT_LE(fleet.until_named(minutes(1)), seconds(6));
}

TEST(BehindGateway, ALongPromptExplainsNothingOnceTheEnginesCountersStand) {
  const auto named_after = [](double memory_per_second) {
    Fleet fleet;
    fleet.nodes[0].hangs = true;
    fleet.begin(0, 800'000);
    for (int second = 1; second <= 20; ++second) {
      fleet.run(seconds(1));
      if (fleet.is_named(0)) return Duration{seconds(second)};
      fleet.requests.probed({.node = "a",
                             .probe = "progress",
                             .outcome = Outcome::Pass,
                             .at = fleet.now,
                             .readings = {{kHeartbeat, 7.0}, {kMemory, memory_per_second * second}},
                             .from = From::Turn},
                            Outcome::Pass);
    }
    return kNot;
  };
  EXPECT_LE(named_after(0), seconds(6));
  EXPECT_EQ(named_after(0.01), kNot) << "it reads the prompt, and holds its streams back meanwhile";
}

TEST(BehindGateway, ALongPromptThatComesDuringASilenceExplainsNothing) {
  Fleet fleet;
  fleet.nodes[0].hangs = true;
  fleet.run(milliseconds(750));
  fleet.begin(0, 400'000);
  EXPECT_LE(fleet.until_named(minutes(1)), seconds(2));
}

TEST(BehindGateway, RequestsThatWaitAtASlowNodeStartAtAPeer) {
  Fleet fleet({.diverts = false});
  fleet.nodes[0].slower = 8;
  fleet.nodes[0].bytes_per_second = 20'000;
  EXPECT_LE(fleet.until_named(minutes(1)), seconds(15));
}

TEST(BehindGateway, AFailingNodeIsNamedWhileItsFirstErrorIsHeld) {
  for (const Duration gap : {Duration{milliseconds(125)}, kNoTraffic}) {
    Fleet fleet({.gap = gap, .warm_up = seconds(20)});
    fleet.nodes[0].errs = true;
    fleet.begin(0, 2000);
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
  Fleet fleet;
  const auto reads = [&](double waiting) {
    fleet.requests.probed({.node = "b",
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

TEST(BehindGateway, OnlyARequestThatWasNotSavedIsALoss) {
  Fleet fleet;
  fleet.nodes[0].errs = true;
  fleet.run(seconds(1));
  fleet.requests.rescued({.server = "a", .result = Rescue::Moved}, fleet.now);
  fleet.requests.rescued({.server = "a", .result = Rescue::Lost, .had_begun = true}, fleet.now);
  fleet.watch.bad["a"] = Outcome::Refused;
  fleet.requests.watch(fleet.watch, fleet.now);
  fleet.requests.rescued({.result = Rescue::NoServer}, fleet.now);
  fleet.run(seconds(2));
  EXPECT_EQ(fleet.view.lost.at("a"), (Losses{.failed = 1, .cut = 1}));
  fleet.watch.bad.clear();
  fleet.requests.watch(fleet.watch, fleet.now);
  fleet.requests.rescued({.result = Rescue::Waited}, fleet.now);
  fleet.run(seconds(2));
  EXPECT_EQ(fleet.view.saved_at.at("a"), (Saves{.moved = 1, .waited = 1}));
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

TEST(PromptTime, FollowsWhatLongPromptsTookWithinBounds) {
  const auto after = [](std::uint64_t bytes, Duration took) {
    PromptTime prompts;
    Time at{1};
    for (int i = 0; i < 100; ++i, at = at + minutes(5)) prompts.first_token(bytes, at, at + took);
    return prompts.explains(108'000);
  };
  EXPECT_EQ(PromptTime{}.explains(PromptTime::kOrdinaryBytes), 0);
  EXPECT_NEAR(after(200, seconds(5)), 5, 0.01) << "short prompts teach nothing";
  EXPECT_NEAR(after(20'000, seconds(4)), 40, 0.1);
  EXPECT_NEAR(after(500'000, milliseconds(100)), 1, 0.01) << "those came from a cache";
  EXPECT_EQ(after(10'000, minutes(1)), seconds_in(PromptTime::kLongest));
}

TEST(PromptTime, LeavesOutTheTimeInAQueue) {
  PromptTime prompts;
  const Time start{1};
  for (int i = 1; i <= 100; ++i) {
    prompts.first_token(20'000, start, start + seconds(i));
    prompts.first_token(20'000, start, start + seconds(i) + milliseconds(2));  // told again
  }
  EXPECT_NEAR(prompts.explains(108'000), 10, 0.1);
}

}  // namespace fettle::core::behind_gateway
