// When most requests fail or stand still, and when they only seem to.
#include "core/detect/outage/outage_judge.h"

#include <gtest/gtest.h>

#include "tests/core/detect/requests/outage_site.h"

namespace fettle::core {
namespace outage_judge_test {

TEST(Outage, HeadersAndCommentsAreNotService) {
  Site site({"a", "b", "c"});
  site.until_change(minutes(1), [&] {
    site.serves("a");
    site.heartbeat = site.second;
  });
  const int took = site.until_change(minutes(2), [&] {
    site.begin(site.every(2) ? "a" : "b", 1);
    site.memory += 0.001;
    site.each_response_grows(kComment);
    site.ends("c", Ending::Whole, 200, seconds(0), kHeader, false);  // a monitor's GET /health
  });
  EXPECT_TRUE(within(took, 45, 60));
  EXPECT_TRUE(
      site.judge.outage().clause.ends_with("requests failed or stood still within a minute"));
}

TEST(Outage, WhatFailsDuringMaintenanceIsNoneAfterIt) {
  Site site;
  site.serves("a");
  site.watch.paused = true;
  EXPECT_EQ(site.until_change(minutes(5), [&] { site.fails("a"); }), 0);
  site.watch.paused = false;
  EXPECT_EQ(site.until_change(minutes(5)), 0);
  EXPECT_GT(site.until_change(minutes(2), [&] { site.fails("a"); }), 0);
}

TEST(Outage, ThreeClientsThatWaitForEverOutweighABusyPast) {
  Site site;
  site.until_change(minutes(1), [&] {
    for (int i = 0; i < 50; ++i) site.serves("a");
  });
  site.begin("a", 3);
  EXPECT_TRUE(within(site.until_change(minutes(2)), 55, 65));
  EXPECT_EQ(site.until_change(minutes(30)), 0);
}

TEST(Outage, TwoRequestsAreNoneBeforeHangAfter) {
  Site site;
  site.begin("a", 2);
  EXPECT_EQ(site.until_change(minutes(9), [&] { site.canary("a", Outcome::Timeout); }), 0)
      << "the canaries wait behind them";
  EXPECT_TRUE(within(site.until_change(minutes(2)), 60, 70));
}

TEST(Outage, LongResponsesAreNoneWhileTheEngineOrTheirBytesMove) {
  Site counted;
  counted.begin("a", 9);
  EXPECT_EQ(counted.until_change(minutes(30), [&] { counted.heartbeat = counted.second / 30; }), 0);
  EXPECT_EQ(counted.until_change(minutes(30), [&] { counted.memory += 1e-4; }), 0) << "a prompt";

  Site streamed;
  streamed.heartbeat.reset();
  streamed.begin("a", 9);
  EXPECT_EQ(streamed.until_change(minutes(30), [&] { streamed.each_response_grows(kToken); }), 0);
}

TEST(Outage, WithoutCountersWaitingCountsAfterHangAfter) {
  Site site;
  site.heartbeat.reset();
  site.watch.hang_after = minutes(4);
  site.begin("a", 5);
  EXPECT_TRUE(
      within(site.until_change(minutes(9), [&] { site.each_response_grows(kComment); }), 240, 245));
}

TEST(Outage, WithoutCountersRequestsCountOnceTheirClientsGiveUp) {
  for (const int patience : {5, 30, 60}) {
    Site site;
    site.heartbeat.reset();
    const auto gives_up = [&] {
      site.begin("a", 1);
      site.each_response_grows(kComment);
      if (site.second > patience) site.gives_up(0, seconds(patience));
    };
    EXPECT_TRUE(within(site.until_change(minutes(2), gives_up), 45, patience < 60 ? 55 : 80));
  }
}

TEST(Outage, ClientsThatGiveUpBehindOneLongResponseCountOnlyAfterAMinute) {
  for (const bool gateway : {false, true}) {
    Site site;
    site.heartbeat.reset();
    site.look.rescues = gateway;
    site.begin("a", 1);
    const auto gives_up = [&] {
      site.begin("a", 1);
      if (site.second > 30) site.gives_up(1, seconds(30));
    };
    EXPECT_TRUE(within(site.until_change(minutes(9), gives_up), 90, 92));
  }
}

TEST(Outage, AtTheGatewayRequestsThatWaitCountOnlyAtAStalledNode) {
  Site reads;  // a long prompt
  reads.look.rescues = true;
  reads.heartbeat.reset();
  reads.begin("a", 5);
  EXPECT_EQ(reads.until_change(minutes(5)), 0);

  Site hung;
  hung.look.rescues = true;
  hung.heartbeat.reset();
  hung.stalled = {"a"};
  hung.begin("a", 5);
  EXPECT_TRUE(within(hung.until_change(minutes(5)), 45, 60));
}

TEST(Outage, CountersThatStandOutweighTheGatewaysEstimateAfter75Seconds) {
  Site site;
  site.look.rescues = true;
  site.begin("a", 5);
  EXPECT_TRUE(within(site.until_change(minutes(5)), 75, 90));
}

TEST(Outage, AHangThatTheNodesOwnHostReportsCountsWithoutCounters) {
  Site site;
  site.heartbeat.reset();
  site.watch.stuck = {"a"};
  site.begin("a", 3);
  EXPECT_TRUE(within(site.until_change(minutes(5)), 45, 60));
}

TEST(Outage, AFrozenServerWithoutCountersShowsByAHealthPathThatUsuallyResponds) {
  for (const bool responds_beside_work : {true, false}) {
    Site site;
    site.heartbeat.reset();
    const auto health = [&](Outcome outcome, Duration latency) {
      site.record().probed(
          {.node = "a", .probe = "live", .outcome = outcome, .at = site.now, .latency = latency},
          outcome);
    };
    site.begin("a", 5);
    site.until_change(seconds(2));
    health(Outcome::Pass, seconds(responds_beside_work ? 0 : 2));
    const int took = site.until_change(minutes(5), [&] { health(Outcome::Timeout, seconds(5)); });
    EXPECT_TRUE(responds_beside_work ? within(took, 40, 60) : within(took, 0, 0));
  }
}

TEST(Outage, AClientThatGivesUpInALongQueueDoesNotMakeAWorkingNodeStand) {
  Site site;
  site.begin("a", 400);
  ASSERT_EQ(site.until_change(seconds(20)), 0);
  const auto works = [&] {
    site.serves("a");
    site.ends("a", Ending::Left, 200, seconds(60));
  };
  EXPECT_EQ(site.until_change(minutes(5), works), 0);
}

TEST(Outage, ClientsThatCancelAreNone) {
  Site site;
  site.heartbeat.reset();
  EXPECT_EQ(site.until_change(minutes(5),
                              [&] {
                                site.ends("a", Ending::Left, 0, std::chrono::milliseconds(300), 0);
                                site.ends("a", Ending::Left, 200, seconds(9), 200 * kToken);
                              }),
            0);
}

TEST(Outage, IdleConnectionsAreNone) {
  Site site;
  site.begin("a", 9);
  for (RequestLook& request : site.running) request.client_paced = true;
  EXPECT_EQ(site.until_change(minutes(30)), 0);
}

TEST(Outage, RequestsThatAreStuckAtAnIsolatedNodeCountOnlyIfNothingIsServed) {
  Site site({"a", "b"});
  site.begin("a", 25);
  site.look.servers.at("a").view = {.admin = ServerAdmin::Maint, .sends = false};
  const auto peer_serves = [&] {
    site.canary("a", Outcome::Refused);
    if (site.every(15)) site.canary("b", Outcome::Pass);
  };
  EXPECT_EQ(site.until_change(minutes(5), peer_serves), 0);
  EXPECT_TRUE(within(site.until_change(minutes(5)), 55, 65));
}

TEST(Outage, MostRequestsMustFail) {
  const auto took_with = [](int failing, std::uint16_t status) {
    Site site;
    return site.until_change(minutes(5), [&] {
      for (int i = 0; i < 10; ++i) {
        i < failing ? site.ends("a", Ending::Refused, status) : site.serves("a");
      }
    });
  };
  EXPECT_EQ(took_with(4, 503), 0);
  EXPECT_TRUE(within(took_with(6, 503), 30, 32));
  EXPECT_TRUE(within(took_with(6, 429), 30, 32));
  EXPECT_EQ(took_with(10, 400), 0);
}

TEST(Outage, ClientErrorsHideNone) {
  Site site;
  const int took = site.until_change(minutes(2), [&] {
    site.ends("a", Ending::Refused, 404);
    if (site.every(10)) site.fails("a");
  });
  EXPECT_TRUE(within(took, 40, 45));
}

TEST(Outage, FailuresThatFettleHasEndedAreNone) {
  Site site({"a", "b"});
  for (int i = 0; i < 25; ++i) site.ends("a", Ending::Cut, 200);
  EXPECT_EQ(site.until_change(minutes(5),
                              [&] {
                                if (site.every(20)) site.serves("b");
                              }),
            0);
}

TEST(Outage, ErrorsOfTheLoadBalancersOwnCount) {
  Site site;
  EXPECT_TRUE(within(site.until_change(minutes(2), [&] { ++site.look.unanswered; }), 30, 35));
}

TEST(Outage, IsSeenWithoutTheRequestLog) {
  Site site;
  site.logged = false;
  ServerCounts& counts = site.look.servers.at("a").counts;
  EXPECT_EQ(site.until_change(minutes(2),
                              [&] {
                                counts.answers += 2;
                                ++site.look.unanswered;
                                site.heartbeat = site.second;
                              }),
            0);
  const int took = site.until_change(minutes(2), [&] {
    ++counts.answers;
    site.begin("a", 1);
  });
  EXPECT_TRUE(within(took, 45, 60));
}

TEST(Outage, AServiceOfGetsIsJudgedByThem) {
  Site site({});
  EXPECT_TRUE(
      within(site.until_change(minutes(2),
                               [&] { site.ends("a", Ending::Failed, 502, seconds(1), 0, false); }),
             30, 32));
}

TEST(Outage, CanariesTellOfItWithoutUsersOrALoadBalancer) {
  for (const Outcome outcome : {Outcome::Timeout, Outcome::BadStatus}) {
    Site site({"a", "b", "c"});
    site.balanced = false;
    const auto fail_at = [&](const std::set<std::string>& bad) {
      for (const auto& [node, server] : site.watch.servers) {
        if (site.every(bad.contains(node) ? 3 : 15))
          site.canary(node, bad.contains(node) ? outcome : Outcome::Pass);
      }
    };
    EXPECT_EQ(site.until_change(minutes(5), [&] { fail_at({"a"}); }), 0);
    EXPECT_TRUE(within(site.until_change(minutes(2), [&] { fail_at({"a", "b", "c"}); }), 1, 60));
    EXPECT_TRUE(within(site.until_change(minutes(2), [&] { fail_at({}); }), 1, 30));
  }
}

TEST(Outage, ACanaryThatNeverPassedCountsForNothing) {
  Site site({});
  const auto node = site.record().nodes.join("a");
  EXPECT_EQ(site.until_change(minutes(5), [&] { site.canary("a", Outcome::BadStatus); }), 0);
}

TEST(Outage, EndsOnlyWhenRequestsAreServedAndStaysEnded) {
  Site site;
  ASSERT_GT(site.until_change(minutes(2), [&] { site.fails("a"); }), 0);
  EXPECT_EQ(site.until_change(minutes(4)), 0) << "that users have gone away is no good news";
  EXPECT_EQ(site.until_change(minutes(2), [&] { site.fails("a"); }), 0);
  EXPECT_TRUE(within(site.until_change(minutes(2), [&] { site.serves("a"); }), 10, 11));
  EXPECT_EQ(
      site.until_change(minutes(5), [&] { site.every(9) ? site.fails("a") : site.serves("a"); }),
      0);
}

TEST(Outage, IsAsOldAsItsFirstFailureOrItsStandstill) {
  Site failing;
  const int failed = failing.until_change(minutes(2), [&] { failing.fails("a"); });
  EXPECT_EQ(failing.judge.age_when_found(), seconds(failed - 1));
  Site hung;
  hung.begin("a", 5);
  const int stood = hung.until_change(minutes(2));
  EXPECT_GE(hung.judge.age_when_found(), OutageJudge::kSilenceCountsAfter);
  EXPECT_LE(hung.judge.age_when_found(), seconds(stood));
}

TEST(Outage, AtTheGatewayOnlyWhatUsersGotCounts) {
  for (const Rescue result : {Rescue::Moved, Rescue::Refused, Rescue::NoServer, Rescue::Lost}) {
    Site site;
    site.look.rescues = true;
    const int took = site.until_change(minutes(2), [&] {
      site.heard({.server = "a", .ending = Ending::Failed, .speaks = true, .is_attempt = true},
                 site.now);
      site.record().rescued({.server = "a", .result = result}, site.now);
      if (!is_saved(result)) ++site.look.unanswered;
    });
    EXPECT_EQ(took > 0, result == Rescue::NoServer || result == Rescue::Lost);
  }
}

TEST(Outage, RequestsThatAreHeldForAPlannedStartAreNoneUntilTheyAreLost) {
  Site site;
  site.look.rescues = site.watch.gateway.planned_start = true;
  site.look.waiting = 5;
  EXPECT_EQ(site.until_change(minutes(3)), 0);
  EXPECT_GT(site.until_change(minutes(1), [&] { site.fails("a"); }), 0);
}

TEST(Outage, RequestsThatWaitForAServerAreOneUnlessItIsBackSoon) {
  Site site;
  site.look.rescues = true;
  site.look.waiting = 5;
  EXPECT_EQ(site.until_change(seconds(25)), 0);
  site.look.waiting = 0;
  EXPECT_EQ(site.until_change(minutes(2)), 0);
  site.look.waiting = 5;
  EXPECT_TRUE(within(site.until_change(minutes(2)), 30, 32));
  site.look.waiting = 0;
  EXPECT_TRUE(within(site.until_change(minutes(2), [&] { site.serves("a"); }), 1, 11));
}

TEST(Outage, ACanaryEndsNoneUntilTheNodeWorksOnTheHeldRequests) {
  Site site;
  site.look.rescues = true;
  site.look.waiting = 3;
  ASSERT_GT(site.until_change(minutes(3)), 0);
  site.canary("a", Outcome::Pass);
  site.look.waiting = 0;
  site.begin("a", 3);
  EXPECT_EQ(site.until_change(seconds(40)), 0) << "one of them may have hung it again";
  EXPECT_TRUE(within(site.until_change(minutes(1), [&] { site.heartbeat = site.second; }), 1, 6));
}

RequestLook stream_at_gateway(std::uint64_t id, Duration age, std::uint64_t answered = 0) {
  return {.id = id,
          .server = "a",
          .answered = answered,
          .speaks = true,
          .request_bytes = 200,
          .age = age,
          .first_token = seconds(answered > 0 ? 1 : 0),
          .due = TokensDue::FromStart,
          .request = "req_" + std::to_string(id),
          .client = "10.0.0.5:4000"};
}

TEST(Starvation, NamesTheRequestThatOthersWaitFor) {
  Site site;
  site.look.rescues = true;
  const int took = site.until_change(minutes(4), [&] {
    const Duration age = seconds(site.second);
    site.running = {stream_at_gateway(1, age, kToken * std::uint64_t(site.second)),
                    stream_at_gateway(2, age), stream_at_gateway(3, age),
                    stream_at_gateway(4, age)};
  });
  EXPECT_TRUE(within(took, 120, 125));
  EXPECT_TRUE(site.judge.advice().contains("from 10.0.0.5:4000 that has written for 12"));
  EXPECT_TRUE(site.judge.advice().contains("`fettle requests req_1 --end`"));

  site.running = {stream_at_gateway(5, minutes(3), kToken)};
  site.running.front().request = "$(reboot)";
  site.until_change(seconds(5));
  EXPECT_FALSE(Starvation::advice(site.record(), site.now).contains("reboot"));
}

TEST(Starvation, AnOverloadIsOneOutageUntilUsersAreServed) {
  Site site;
  const auto overload = [&] {
    site.heartbeat = site.second;
    site.every(4) ? site.serves("a") : site.ends("a", Ending::Left, 200, seconds(35));
  };
  EXPECT_TRUE(within(site.until_change(minutes(2), overload), 60, 62));
  EXPECT_TRUE(site.judge.advice().starts_with("It is overloaded"));
  EXPECT_EQ(site.until_change(minutes(10), overload), 0);
  EXPECT_EQ(site.until_change(minutes(4)), 0) << "that users stay away is no recovery";
  EXPECT_TRUE(within(site.until_change(minutes(1), [&] { site.serves("a"); }), 1, 10));
}

TEST(Starvation, OneCancelledBatchOrAFewImpatientClientsAreNoOutage) {
  Site site;
  for (int i = 0; i < 50; ++i) site.record().rescued({.result = Rescue::Unserved}, site.now);
  EXPECT_EQ(site.until_change(minutes(5)), 0);
  EXPECT_EQ(site.until_change(minutes(5),
                              [&] {
                                site.every(4) ? site.ends("a", Ending::Left, 200, seconds(35))
                                              : site.serves("a");
                              }),
            0);
}

TEST(Outage, OutlastsARestartOfTheMember) {
  Site site;
  site.judge.resume("9 of 9 requests failed", site.now);
  EXPECT_EQ(site.until_change(minutes(4)), 0);
  EXPECT_TRUE(within(site.until_change(minutes(1), [&] { site.serves("a"); }), 1, 10));
}

}  // namespace outage_judge_test
}  // namespace fettle::core
