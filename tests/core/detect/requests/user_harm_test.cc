// Outages of rare users, of one model and of one path, and lasting losses below a half.
#include "tests/core/detect/requests/outage_site.h"

namespace fettle::core::outage_judge_test {

// NOLINTNEXTLINE(misc-multiple-inheritance): GoogleTest needs the first, and other tests use a Site
class AtTheGateway : public testing::Test, public Site {
 public:
  AtTheGateway() {
    look.rescues = true;
    record().parts.take_models({{"a", {"big:latest", "small:latest"}}}, {{"a", {"small:latest"}}});
  }

  void answers(const std::string& model, const std::string& path = "/chat") {
    heard({.server = "a",
           .ending = Ending::Whole,
           .speaks = true,
           .took = seconds(1),
           .origin = {.target = "POST " + path, .bytes = 50},
           .is_attempt = true,
           .model = stable_hash(model)},
          now);
  }
  void three_wait_since(Time began, TokensDue due, const std::string& model = "") {
    running.clear();
    for (std::int64_t i = 0; i < 3; ++i) {
      running.push_back({.id = static_cast<std::uint64_t>(began.ns + i),
                         .server = "a",
                         .speaks = true,
                         .request_bytes = 200,
                         .age = now - began,
                         .due = due,
                         .model = stable_hash(model)});
    }
  }
  RescuedRequest loss(const std::string& model, const std::string& path = "/chat") {
    return {.server = "a",
            .origin = {.target = "POST " + path, .bytes = 70},
            .model = stable_hash(model),
            .identity = ++ids,
            .status = 500,
            .error = "no room for " + std::to_string(ids)};
  }
  /// The seconds until the number of warnings changes; 0: not within 10 minutes.
  int until_warnings_change(const std::function<void()>& each_second) {
    const std::size_t before = judge.warnings().size();
    for (int passed = 1; passed <= 600; ++passed) {
      EXPECT_EQ(until_change(seconds(1), each_second), 0) << judge.outage().clause;
      if (judge.warnings().size() != before) return passed;
    }
    return 0;
  }
};

TEST_F(AtTheGateway, ThreeRareFailuresAreAnOutageThatNoCanaryEnds) {
  const auto rare_users = [&] {
    canary("a", Outcome::Pass);
    if (every(200)) record().rescued(loss("big"), now);
  };
  EXPECT_EQ(until_change(minutes(20), rare_users), 600);
  EXPECT_EQ(judge.outage().error.message, "no room for 3");
  EXPECT_TRUE(judge.outage().error.is_shared);
  EXPECT_EQ(until_change(minutes(21), rare_users), 0);
  EXPECT_EQ(until_change(minutes(1), [&] { answers("big"); }), 1);
}

TEST_F(AtTheGateway, AnOutageLapsesAfterFiveMinutesWithoutAFailure) {
  const auto three_fail = [&] {
    if (every(40)) record().rescued(loss("big"), now);
  };
  ASSERT_GT(until_change(minutes(3), three_fail), 0);
  const Time failed_at = record().failed_at();
  EXPECT_GT(until_change(minutes(9), [&] { canary("a", Outcome::Pass); }), 0);
  EXPECT_EQ(now - failed_at, minutes(5));
  EXPECT_EQ(judge.lapsed_after(now), minutes(5));
  EXPECT_TRUE(judge.warnings().empty());
  EXPECT_EQ(until_change(minutes(30)), 0);
  EXPECT_FALSE(judge.lapsed_after(now));
  EXPECT_TRUE(within(until_change(minutes(3), three_fail), 1, 40)) << "one more is evidence again";
}

TEST_F(AtTheGateway, AnOutageThatLapsesWithoutACanaryIsAWarningUntilAUserIsServed) {
  ASSERT_GT(until_change(minutes(3), [&] { record().rescued(loss("big"), now); }), 0);
  EXPECT_EQ(until_change(minutes(9)), 300);
  EXPECT_TRUE(judge.warnings().at("").clause.ends_with("and no user has tried since"));
  EXPECT_EQ(until_warnings_change([] {}), 0);
  EXPECT_EQ(until_warnings_change([&] { answers("big"); }), 1);
}

TEST_F(AtTheGateway, AnOutageDoesNotLapseWhileAProbeFailsOrARequestWaits) {
  ASSERT_GT(until_change(minutes(3), [&] { record().rescued(loss("big"), now); }), 0);
  const Sample health{.node = "a", .probe = "live"};
  record().probed(health, Outcome::BadStatus);
  EXPECT_EQ(until_change(minutes(30)), 0);
  record().probed(health, Outcome::Pass);
  begin("a", 1);
  EXPECT_EQ(until_change(minutes(30), [&] { heartbeat = second; }), 0);
}

TEST_F(AtTheGateway, ThreeClientsWhoGetNothingForAMinuteWhileLaterOnesAreServedAreAWarning) {
  const auto leaves_after = [&](int patience) {
    return [this, patience] {
      answers("small");
      if (!every(60)) return;
      heard({.server = "a",
             .ending = Ending::Left,
             .speaks = true,
             .took = seconds(patience),
             .is_attempt = true},
            now);
    };
  };
  EXPECT_EQ(until_warnings_change(leaves_after(50)), 0);
  EXPECT_EQ(until_warnings_change(leaves_after(90)), 180);
  EXPECT_EQ(until_warnings_change(leaves_after(90)), 0);
  EXPECT_EQ(until_warnings_change([&] { answers("small"); }), 300);
}

TEST_F(AtTheGateway, StreamsThatStillWaitCountIfTheirOwnNodeOvertakesThem) {
  for (const bool is_overtaken : {false, true}) {
    const Time began = now;
    const auto three_wait = [&] {
      heard({.server = "a",
             .ending = Ending::Whole,
             .speaks = true,
             .took = is_overtaken ? seconds(1) : now - began,
             .streamed = true},
            now);
      three_wait_since(began, TokensDue::FromStart);
    };
    const int took = until_warnings_change(three_wait);
    EXPECT_TRUE(is_overtaken ? within(took, 60, 66) : within(took, 0, 0));
    running.clear();
    until_change(seconds(5));
  }
}

TEST_F(AtTheGateway, ARepeatedRequestCountsOnceUnlessItHasBeenServed) {
  answers("big");
  RescuedRequest same = loss("big");
  EXPECT_EQ(until_warnings_change([&] { record().rescued(same, now); }), 0);
  answers("big");
  same.origin.bytes = 50;
  EXPECT_TRUE(within(until_change(minutes(2), [&] { record().rescued(same, now); }), 30, 32));
  EXPECT_FALSE(judge.outage().error.is_shared);
}

TEST_F(AtTheGateway, OneModelsErrorsAreOneWarningUntilItIsServed) {
  const auto one_fails = [&] { every(5) ? record().rescued(loss("big"), now) : answers("small"); };
  EXPECT_EQ(until_warnings_change(one_fails), 65);
  EXPECT_EQ(judge.warnings().at("the model `big`").error.status, 500);
  EXPECT_EQ(until_warnings_change(one_fails), 0);
  EXPECT_EQ(until_warnings_change([&] { answers("small"); }), 0);
  EXPECT_EQ(until_warnings_change([&] { answers("big:latest"); }), 1);
}

TEST_F(AtTheGateway, OnlyAListedModelOrAPathThatHasServedIsJudged) {
  const auto speech_fails = [&] {
    every(20) ? record().rescued(loss("made-up", "/speech"), now) : answers("small");
  };
  EXPECT_EQ(until_warnings_change(speech_fails), 0);
  answers("", "/speech");
  EXPECT_EQ(until_warnings_change(speech_fails), 80);
  EXPECT_TRUE(judge.warnings().contains("the path `/speech`"));
}

TEST_F(AtTheGateway, PatientClientsStarveOnlyIfLaterOnesAreServedAndTheirModelIsNotLoaded) {
  const auto starves_after = [&](const std::string& model, const std::string& served) {
    const Time began = now;
    return until_warnings_change([&] {
      heartbeat = second;
      if (!served.empty()) answers(served);
      if (now - began < minutes(5)) three_wait_since(began, TokensDue::Never, model);
      if (now - began == minutes(5)) running.clear();
    });
  };
  EXPECT_EQ(starves_after("big", ""), 0);
  EXPECT_EQ(starves_after("small", "big"), 0);
  EXPECT_TRUE(within(starves_after("big", "small"), 60, 70));
  EXPECT_TRUE(judge.warnings().contains("the model `big`"));
}

TEST_F(AtTheGateway, ATenthThatIsLostForFiveMinutesIsAWarning) {
  const auto loses_one_in = [&](int count) {
    return until_warnings_change(
        [&] { every(count) ? record().rescued(loss("big"), now) : answers("big"); });
  };
  EXPECT_EQ(loses_one_in(12), 0);
  EXPECT_EQ(loses_one_in(10'000), 0);
  EXPECT_TRUE(within(loses_one_in(5), 300, 310));
  EXPECT_TRUE(within(loses_one_in(10'000), 100, 180));
}

TEST_F(AtTheGateway, OneClientIsEnoughAtIdleProcessesThatAreNoProxy) {
  heartbeat.reset();
  until_change(seconds(1));
  ends("a", Ending::Whole, 200, seconds(40));
  begin("a", 1);
  ProcessActivity& activity = node("a").activity;
  activity.idle_for = minutes(1);
  const auto host_reads = [&] { activity.read_at = now; };
  EXPECT_TRUE(within(until_change(minutes(5), host_reads), 100, 105)) << "from its usual time";
  ASSERT_GT(until_change(minutes(1), [&] { serves("a"); }), 0);
  activity.may_be_proxy = true;
  EXPECT_EQ(until_change(minutes(5), host_reads), 0);

  node("a").probes.canary_passed_at = {};
  node("a").balancer.served = {};
  serves("a");
  begin("a", 2);
  EXPECT_TRUE(within(until_change(minutes(5), host_reads), 60, 70))
      << "three are, without a canary";
}

TEST_F(AtTheGateway, AQueueThatStallsIsAnOutageAlthoughEachJobIsAccepted) {
  const auto accepts = [&] { serves("a"); };
  node("a").activity.queue_stalls = true;
  EXPECT_EQ(until_change(minutes(1), accepts), 1);
  EXPECT_EQ(until_change(minutes(10), accepts), 0);
  node("a").activity.queue_stalls = false;
  EXPECT_EQ(until_change(minutes(1), accepts), 1);
}

TEST_F(AtTheGateway, OneClientIsEnoughIfNoNodeIsUp) {
  look.waiting = 1;
  look.servers.at("a").view.sends = false;
  EXPECT_TRUE(within(until_change(minutes(5)), 60, 62));
}

TEST_F(AtTheGateway, HeldRequestsCountAMinuteAfterTheUsualStart) {
  watch.gateway.planned_start = true;
  watch.gateway.usual_start = minutes(2);
  look.waiting = 3;
  EXPECT_TRUE(within(until_change(minutes(5)), 180, 182));
}

}  // namespace fettle::core::outage_judge_test
