// What a load balancer's host suspects, how many requests that takes, and when it ends.
#include "core/detect/requests/request_judge.h"

#include <gtest/gtest.h>

#include "core/detect/engine_reading.h"
#include "core/detect/requests/signs.h"
#include "tests/core/detect/requests/balanced_fleet.h"

namespace fettle::core::request_judge_test {

using balanced::Ask, balanced::Fault, balanced::Fleet, balanced::Reply;
using balanced::at_first_node, balanced::kFails, balanced::kHangs;
using balanced::for_streams_of_first_node;
using std::chrono::milliseconds;
using std::chrono::minutes;
using std::chrono::seconds;

/// Bad requests in a minute of the fault. The peers must be left alone.
std::size_t cost_of(Fault fault, balanced::Setup setup = {}) {
  Fleet fleet(setup);
  fleet.fault = std::move(fault);
  fleet.run(minutes(1));
  EXPECT_EQ(fleet.nodes[1].view, ServerView{});
  EXPECT_EQ(fleet.nodes[2].view, ServerView{});
  return fleet.bad;
}

TEST(Divert, EachFaultCostsTheFewRequestsThatRevealIt) {
  for (const bool logged : {true, false}) {
    SCOPED_TRACE(logged ? "with a request log" : "without one");
    const balanced::Setup setup{.logged = logged};
    EXPECT_LE(cost_of(at_first_node(kHangs), setup), 4U);
    EXPECT_LE(cost_of(for_streams_of_first_node({.stalls_after = milliseconds(50)}), setup), 3U);
    EXPECT_LE(cost_of(at_first_node(kFails), setup), 3U);
    EXPECT_LE(cost_of(for_streams_of_first_node({.cut = true}), setup), 3U);
    EXPECT_LE(cost_of(at_first_node({.wrong = true}), setup), 11U);
    EXPECT_LE(cost_of(at_first_node({.takes = seconds(2)}), setup), logged ? 12U : 14U);
  }
}

TEST(Divert, AHealthyFleetIsHardlyEverDiverted) {
  Fleet fleet;
  std::size_t number = 0;
  fleet.fault = [&](const Ask& ask) {
    ++number;
    if (ask.canary) return Reply{};
    if (number % 97 == 0) return kFails;
    return Reply{.takes = milliseconds(number % 11 == 0 ? 5000 : 100 * (1 + ask.node))};
  };
  fleet.run(minutes(10));
  EXPECT_LT(fleet.diverted_for, seconds(2)) << "one stream writes 50 times slower than another";
}

TEST(Divert, AFaultOfAllNodesDivertsNoneForLong) {
  for (const Reply reply : {kHangs, kFails, Reply{.status = 503}, Reply{.wrong = true}}) {
    Fleet fleet;
    fleet.fault = [reply](const Ask&) { return reply; };
    fleet.run(minutes(1));
    EXPECT_FALSE(fleet.ever_convicted);
    EXPECT_TRUE(std::ranges::none_of(fleet.nodes, &Fleet::Node::diverted)) << reply.status;
  }
}

TEST(Divert, EndsWithinASecondAfterTheResponsesMove) {
  for (const bool canary : {true, false}) {
    Fleet fleet({.canary = canary});
    fleet.fault = at_first_node(kHangs);
    fleet.run(seconds(4));
    ASSERT_EQ(fleet.nodes[0].view.suspected, DivertCause::Waiting);
    fleet.fault = nullptr;
    fleet.run(seconds(1));
    EXPECT_FALSE(fleet.nodes[0].diverted) << canary;
  }
}

TEST(Divert, BecomesAStallAfterTwentySecondsUntilACanaryPasses) {
  Fleet fleet({.counters = true});
  fleet.fault = at_first_node(kHangs);
  fleet.run(seconds(19));
  EXPECT_EQ(fleet.nodes[0].view.convicted, Conviction::None);
  fleet.run(seconds(4));
  EXPECT_EQ(fleet.nodes[0].view.convicted, Conviction::Stalled);
  fleet.run(minutes(10));
  EXPECT_LE(fleet.bad, 4U);
  fleet.fault = nullptr;
  fleet.run(seconds(10));
  EXPECT_EQ(fleet.nodes[0].view, ServerView{});
}

TEST(Divert, SilenceAloneDivertsAndConvictsNoNodeBeforeHangAfter) {
  for (const bool sticky : {false, true}) {
    Fleet fleet({.sticky = sticky});
    fleet.fault = at_first_node(kHangs);
    fleet.run(minutes(9));
    EXPECT_TRUE(fleet.nodes[0].diverted);
    EXPECT_FALSE(fleet.ever_convicted);
    EXPECT_NE(fleet.requests.say("a", fleet.now).outcome, Outcome::NoProgress);
    fleet.run(minutes(2));
    EXPECT_EQ(fleet.nodes[0].view.convicted, Conviction::Stalled);
  }
}

TEST(Divert, BecomesNoStallWhileTheEnginesCountersMove) {
  Fleet fleet;
  fleet.fault = at_first_node(kHangs);
  for (int step = 0; step < 12; ++step) {
    const Sample counters{.node = "a",
                          .probe = "progress",
                          .outcome = Outcome::Pass,
                          .at = fleet.now,
                          .readings = {{"heartbeat", double(step)}},
                          .from = From::Turn};
    probed(fleet.requests, counters, Outcome::Pass);
    fleet.run(seconds(5));
  }
  EXPECT_TRUE(fleet.nodes[0].diverted);
  EXPECT_FALSE(fleet.ever_convicted);
}

TEST(Divert, WaitsForACanaryThatHasOnlyRestedSoFar) {
  Fleet fleet({.canary = false, .counters = true});
  const Sample rests{
      .node = "a", .probe = "canary", .outcome = Outcome::Nothing, .at = fleet.now, .canary = true};
  probed(fleet.requests, rests, Outcome::Nothing);
  fleet.fault = at_first_node(kHangs);
  fleet.run(seconds(25));
  EXPECT_EQ(fleet.diversions, 1U);
  EXPECT_EQ(fleet.nodes[0].view.convicted, Conviction::Stalled);
}

TEST(Divert, WithoutACanaryRequestsAreLetThroughAfterPausesThatDouble) {
  Fleet fleet({.canary = false});
  fleet.fault = at_first_node(kHangs);
  fleet.run(seconds(15));
  EXPECT_EQ(fleet.diversions, 2U);
  fleet.run(minutes(20));
  EXPECT_TRUE(fleet.ever_convicted);
  EXPECT_LE(fleet.diversions, 8U);
  fleet.fault = nullptr;
  fleet.run(seconds(1));
  EXPECT_EQ(fleet.nodes[0].view, ServerView{});
}

TEST(Divert, ACanarysTimeoutAloneDivertsNothing) {
  Fleet fleet;
  fleet.fault = [](const Ask& ask) { return ask.node == 0 && ask.canary ? kHangs : Reply{}; };
  fleet.run(minutes(2));
  EXPECT_EQ(fleet.diversions, 0U);
}

TEST(Divert, ACanarysErrorsAreOverruledByUsersWhoAreServed) {
  Fleet fleet;
  fleet.fault = [](const Ask& ask) { return ask.node == 0 && ask.canary ? kFails : Reply{}; };
  fleet.run(minutes(2));
  EXPECT_EQ(fleet.diversions, 1U);
  EXPECT_LE(fleet.diverted_for, seconds(6));
}

TEST(Divert, EndsForAMinuteWhenThePeersRefuseUnlessTheNodeCompletesNothing) {
  for (const bool completes : {true, false}) {
    Fleet fleet;
    const Reply own = completes ? Reply{.takes = seconds(2)} : kHangs;
    fleet.fault = [&](const Ask& ask) {
      const bool full = fleet.nodes[0].diverted && !ask.canary && ask.stream;
      return ask.node == 0 ? own : Reply{.status = std::uint16_t(full ? 429 : 200)};
    };
    fleet.run(seconds(15));
    EXPECT_EQ(fleet.nodes[0].diverted, !completes);
    fleet.run(seconds(40));
    EXPECT_EQ(fleet.diversions, 1U);
  }
}

TEST(Divert, AnOperatorsChangeEndsItForTenMinutes) {
  Fleet fleet;
  fleet.fault = at_first_node({.wrong = true});
  fleet.run(seconds(10));
  fleet.requests.overruled("a", fleet.now);
  fleet.run(minutes(9));
  EXPECT_EQ(fleet.diversions, 1U);
  fleet.run(minutes(2));
  EXPECT_TRUE(fleet.nodes[0].diverted);
}

TEST(Silences, KeepAliveCommentsAreNoProgress) {
  Fleet fleet({.canary = false, .counters = true});
  fleet.fault = at_first_node({.comments = true, .stalls_after = Duration{0}});
  fleet.run(seconds(40));
  EXPECT_EQ(fleet.nodes[0].view.convicted, Conviction::Stalled);
}

TEST(Silences, APauseThatRecursIsLearnedButAHangIsStillFound) {
  Fleet fleet;
  const auto pause = [&fleet](Duration length) {
    fleet.fault = at_first_node(kHangs);
    fleet.run(length);
    fleet.fault = nullptr;
    fleet.run(seconds(40));
  };
  for (int i = 0; i < 3; ++i) pause(seconds(3));
  const std::size_t learning = fleet.diversions;
  EXPECT_GE(learning, 1U);
  for (int i = 0; i < 5; ++i) pause(seconds(3));
  EXPECT_EQ(fleet.diversions, learning);
  pause(seconds(12));
  EXPECT_EQ(fleet.diversions, learning + 1);
}

TEST(Silences, AtAllNodesDivertNone) {
  Fleet fleet;
  fleet.fault = [](const Ask&) { return kHangs; };
  fleet.run(seconds(30));
  EXPECT_EQ(fleet.diversions, 0U);
}

TEST(Silences, WhereClientsStickOnlyAStallTakesTheNodeOut) {
  Fleet fleet({.counters = true, .sticky = true});
  fleet.fault = at_first_node(kHangs);
  fleet.run(seconds(18));
  EXPECT_EQ(fleet.diversions, 0U);
  fleet.run(seconds(5));
  EXPECT_EQ(fleet.nodes[0].view.convicted, Conviction::Stalled);
}

TEST(Silences, RequestsThatWereGivenUpAreStillWorkAlsoOutOfTraffic) {
  Fleet fleet({.patience = seconds(2)});
  fleet.fault = at_first_node(kHangs);
  fleet.run(seconds(4));
  fleet.nodes[0].isolated = true;
  fleet.run(seconds(4));
  const UsersSay said = fleet.requests.say("a", fleet.now);
  EXPECT_EQ(said.outcome, Outcome::Nothing) << "they may have been long ones";
  EXPECT_EQ(said.running, 0U);
  EXPECT_GE(said.unanswered, 2U);
}

// Only the counters show that its long responses go on, and they are read every 5 s by default.
TEST(Silences, ANodeThatWorksWhileItDrainsIsNotDivertedAtItsReturn) {
  for (const bool listed : {false, true}) {
    for (int out = 1; out <= 12; ++out) {
      Fleet fleet({.canary = false,
                   .counters = true,
                   .counts_running = listed,
                   .counters_every = seconds(5)});
      fleet.fault = [](const Ask& ask) {
        return ask.stream ? Reply{} : Reply{.takes = seconds(40)};
      };
      fleet.run(seconds(20));
      ASSERT_EQ(fleet.diversions, 0U);
      fleet.nodes[0].isolated = true;
      fleet.run(seconds(out));
      fleet.nodes[0].isolated = false;
      fleet.run(seconds(5));
      EXPECT_EQ(fleet.diversions, 0U) << "out for " << out << " s, listed: " << listed;
    }
  }
}

TEST(Silences, ANodeThatStallsWhileItDrainsLeavesAgainAtItsReturn) {
  Fleet fleet({.counters = true, .counters_every = seconds(5)});
  fleet.fault = at_first_node(kHangs);
  fleet.run(milliseconds(800));
  fleet.nodes[0].isolated = true;
  fleet.run(seconds(30));
  ASSERT_EQ(fleet.nodes[0].view.convicted, Conviction::None);
  fleet.nodes[0].isolated = false;
  fleet.run(seconds(1));
  EXPECT_EQ(fleet.nodes[0].view.convicted, Conviction::Stalled);
}

/// How long the first node takes to be proven hung.
Duration until_hung(Fleet& fleet) {
  const Time from = fleet.now;
  while (fleet.nodes[0].view.pending != Pending::Hung && fleet.now - from < minutes(4))
    fleet.run(seconds(1));
  return fleet.now - from;
}

TEST(Silences, ProveAHangAfterTwoMinutesIfAllClientsGiveUp) {
  for (const bool alone : {false, true}) {
    Fleet fleet({.canary = false, .patience = seconds(3)});
    fleet.nodes[1].isolated = fleet.nodes[2].isolated = alone;
    fleet.fault = at_first_node(kHangs);
    const Duration took = until_hung(fleet);
    EXPECT_GE(took, minutes(2));
    EXPECT_LT(took, seconds(150));
  }
}

TEST(Silences, ProveNoHangIfClientsGiveUpAtAllNodes) {
  Fleet fleet({.canary = false, .patience = seconds(3)});
  fleet.fault = [](const Ask&) { return kHangs; };
  EXPECT_EQ(until_hung(fleet), minutes(4)) << "it may be an overload";
}

TEST(Silences, ProveNoHangSoSoonWhileOneClientStillWaits) {
  Fleet fleet({.canary = false, .patience = seconds(3)});
  bool first = true;
  fleet.fault = [&first](const Ask& ask) {
    if (ask.node != 0) return Reply{};
    return Reply{.is_awaited = std::exchange(first, false), .stalls_after = Duration{0}};
  };
  EXPECT_EQ(until_hung(fleet), minutes(4));
}

TEST(Silences, ProveNoHangWhenTheClientOfALongResponseGivesUpAfterThoseBehindIt) {
  Fleet fleet({.canary = false, .patience = seconds(30)});
  fleet.nodes[1].isolated = fleet.nodes[2].isolated = true;
  fleet.run(seconds(1));
  bool first = true;
  fleet.fault = [&first](const Ask&) {
    return Reply{.is_awaited = std::exchange(first, false), .stalls_after = Duration{0}};
  };
  fleet.run(seconds(140));
  fleet.let_all_give_up();
  fleet.run(seconds(20));
  EXPECT_FALSE(fleet.ever_convicted);
  fleet.run(minutes(3));
  EXPECT_TRUE(fleet.ever_convicted) << "later requests had the node to themselves";
}

TEST(NewProcess, IsNotJudgedByTheRequestsThatTheCrashCut) {
  for (const int way : {0, 1, 2}) {
    SCOPED_TRACE(way == 0 ? "its port opens" : way == 1 ? "the log comes late" : "a restart");
    Fleet fleet({}, [](const Ask& ask) {
      return Reply{.takes = ask.canary ? milliseconds(100) : seconds(15)};
    });
    fleet.crash(0);
    if (way != 1) fleet.tell_cut();
    fleet.run(seconds(15));
    way == 2 ? fleet.count_restart(0) : fleet.probe_port(0, Outcome::Pass);
    fleet.run(seconds(1));
    fleet.tell_cut();
    fleet.nodes[0].isolated = false;
    fleet.run(minutes(1));
    EXPECT_EQ(fleet.diversions, 0U);
    EXPECT_FALSE(fleet.ever_convicted);
  }
}

TEST(NewProcess, ThatFailsTooIsFoundAgain) {
  Fleet fleet;
  fleet.fault = at_first_node(kFails);
  fleet.run(seconds(20));
  ASSERT_EQ(fleet.nodes[0].view.convicted, Conviction::Errors);
  fleet.count_restart(0);
  fleet.run(seconds(1));
  EXPECT_EQ(fleet.nodes[0].view.convicted, Conviction::None);
  fleet.run(seconds(20));
  EXPECT_EQ(fleet.nodes[0].view.convicted, Conviction::Errors);
}

TEST(CanaryRecord, OneThatWasNotSentKeepsAWrongAnswerButIsNoNewWitness) {
  CanaryRecord record;
  Sample sample;
  record.take(sample, Outcome::BadBody);
  const Time first = std::exchange(sample.at, sample.at + seconds(1));
  record.take(sample, Outcome::Nothing);
  EXPECT_EQ(record.worst(sample.at).value().says, CanaryRecord::Says::Wrong);
  EXPECT_EQ(record.worst(sample.at).value().began, first);
}

TEST(Signs, ACanaryThatHasNoUsualTimeDoesNotKeepANodeDiverted) {
  CircuitBreaker breaker;
  const Time opened{1'000'000'000};
  breaker.review({.suspicion = DivertCause::Waiting}, opened);
  NodeFindings node;
  node.slowness.times = 8;  // of the responses that waited through the pause
  node.served_at = node.slowness.slow_until = opened + seconds(1);
  node.canary = {.says = CanaryRecord::Says::Passes, .began = opened + seconds(2)};
  EXPECT_TRUE(signs_of(node, breaker, opened + seconds(3)).recovered);
}

TEST(Signs, SlownessThatThePeersShareDoesNotCloseTheBreakerOfANodeThatAloneStands) {
  NodeFindings node;
  node.silence.level = TestFinding::Suspect;
  node.slowness.common = true;
  CircuitBreaker breaker;
  for (int poll = 1; poll <= 4; ++poll) {
    const Time now = Time{} + seconds(poll);
    breaker.review(signs_of(node, breaker, now), now);
    EXPECT_EQ(breaker.cause(), DivertCause::Waiting) << poll;
  }
}

TEST(Silences, ShowInTheLogAloneOnceClientsGiveUp) {
  Fleet fleet({.canary = false, .counts_running = false, .patience = seconds(3)});
  fleet.fault = at_first_node(kHangs);
  fleet.run(seconds(5));
  EXPECT_EQ(fleet.nodes[0].view.suspected, DivertCause::Waiting);
}

TEST(Slow, ANodeThatWasAlwaysSlowerIsHealthy) {
  Fleet fleet({}, at_first_node({.takes = seconds(2)}));
  fleet.run(minutes(5));
  EXPECT_EQ(fleet.diversions, 0U);
  EXPECT_EQ(fleet.requests.say("a", fleet.now).outcome, Outcome::Pass);
}

TEST(Slow, ANodeThatBecomesSlowIsDivertedAndThenCrawlsAlsoAfterAnIsolation) {
  Fleet fleet;
  fleet.nodes[0].isolated = true;
  fleet.run(minutes(1));
  fleet.nodes[0].isolated = false;
  fleet.fault = at_first_node({.takes = seconds(2)});
  fleet.run(minutes(1));
  EXPECT_TRUE(fleet.nodes[0].diverted);
  EXPECT_EQ(fleet.requests.say("a", fleet.now).outcome, Outcome::Crawls);
}

TEST(Slow, ThePastDoesNotFollowADecline) {
  Fleet fleet;
  for (int step = 0; step < 60; ++step) {
    fleet.fault = at_first_node({.takes = milliseconds(100 + (15 * step))});
    fleet.run(minutes(1));
  }
  EXPECT_EQ(fleet.requests.say("a", fleet.now).outcome, Outcome::Slow);
}

TEST(Slow, AtAllNodesIsNoFaultOfOne) {
  Fleet fleet;
  fleet.fault = [](const Ask&) { return Reply{.takes = seconds(2)}; };
  fleet.run(minutes(3));
  EXPECT_EQ(fleet.diversions, 0U);
  EXPECT_EQ(fleet.requests.say("a", fleet.now).outcome, Outcome::Pass);
}

TEST(Nonsense, KeepsANodeOutUntilAGoodResponse) {
  Fleet fleet;
  fleet.fault = at_first_node({.wrong = true});
  fleet.run(seconds(10));
  fleet.fault = at_first_node({.status = 429});
  fleet.run(minutes(20));
  EXPECT_TRUE(fleet.nodes[0].diverted);
  EXPECT_EQ(fleet.diversions, 1U);
  fleet.fault = nullptr;
  fleet.run(seconds(6));
  EXPECT_FALSE(fleet.nodes[0].diverted);
}

TEST(Reloads, AreLimitedInRate) {
  Fleet fleet({.costly = true});
  for (int i = 0; i < 10; ++i) {
    fleet.fault = at_first_node({.wrong = true});
    fleet.run(seconds(4));
    fleet.fault = nullptr;
    fleet.run(seconds(2));
  }
  EXPECT_EQ(fleet.diversions, RequestJudge::kReloadsPerMinute);
}

TEST(Sensitivity, IsSetByTheOutlierKeys) {
  Fleet fleet({.canary = false, .outlier = {.pause = seconds(10), .failures = 8}});
  fleet.fault = at_first_node(kHangs);
  fleet.run(seconds(9));
  const std::size_t before = fleet.bad;
  fleet.fault = nullptr;
  fleet.run(seconds(5));
  EXPECT_EQ(fleet.diversions, 0U);
  fleet.fault = at_first_node(kFails);
  while (fleet.diversions == 0 && fleet.bad < before + 20) fleet.run(Fleet::kStep);
  EXPECT_EQ(fleet.bad - before, 8U);
}

TEST(CanaryPace, IsOneForTenRequestsButNoneExtraForOneSlotOrAFullNode) {
  const auto in_a_minute = [](std::uint32_t pace, Fault fault) {
    Fleet fleet({.pace = pace});
    fleet.fault = std::move(fault);
    const std::size_t before = fleet.nodes[0].canaries;
    fleet.run(minutes(1));
    return fleet.nodes[0].canaries - before;
  };
  EXPECT_EQ(in_a_minute(10, nullptr), 16U);
  EXPECT_EQ(in_a_minute(0, nullptr), 4U);
  EXPECT_LE(in_a_minute(1, nullptr), 60U);
  const Fault full = [](const Ask& ask) {
    return Reply{.status = std::uint16_t(ask.client == 0 && !ask.canary ? 429 : 200)};
  };
  EXPECT_LE(in_a_minute(10, full), 5U);
}

TEST(CanaryPace, RestsOnlyWhileAQueueLasts) {
  const auto in_a_minute = [](int queued_every) {
    Fleet fleet({.pace = 10});
    const std::size_t before = fleet.nodes[0].canaries;
    for (int i = 0; i < 12; ++i) {
      probed(fleet.requests,
             {.node = Fleet::name(0),
              .probe = "progress",
              .outcome = Outcome::Pass,
              .at = fleet.now,
              .readings = {{kWaiting, i % queued_every == 0 ? 1.0 : 0.0}},
              .from = From::Turn},
             Outcome::Pass);
      fleet.run(seconds(5));
    }
    return fleet.nodes[0].canaries - before;
  };
  EXPECT_EQ(in_a_minute(2), 16U);
  EXPECT_LE(in_a_minute(1), 6U);
}

}  // namespace fettle::core::request_judge_test
