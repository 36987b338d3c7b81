// The gateway's own downtime: what its host finds, and what the group counts of it.
#include <gtest/gtest.h>

#include "core/detect/outage/gateway_uptime.h"
#include "core/health/slo.h"
#include "tests/support/told_story.h"

namespace fettle::core::gateway_downtime_test {

using std::chrono::hours;
using std::chrono::seconds;

WallTime at(std::int64_t second) { return {second * 1000}; }

TEST(GatewayUptime, AnAbsentMemberLearnsOfARebootButTakesNoUpgradeForOne) {
  GatewayUptime rebooted(at(100));
  rebooted.responded(at(300), at(280));
  EXPECT_EQ(rebooted.downtime(), (WallSpan{at(100), at(280)}));
  GatewayUptime upgraded(at(100));
  upgraded.failed();
  upgraded.responded(at(300), {});
  EXPECT_EQ(upgraded.downtime(), WallSpan{});
  GatewayUptime first;
  first.responded(at(300), at(280));
  EXPECT_EQ(first.downtime(), WallSpan{});
}

TEST(GatewayUptime, AFreezeIsADowntimeAndAQuickRestartIsNone) {
  GatewayUptime uptime;
  uptime.responded(at(100), at(1));
  uptime.failed();
  uptime.responded(at(102), at(101));
  EXPECT_EQ(uptime.downtime(), WallSpan{});
  uptime.failed();
  uptime.responded(at(130), at(101));
  EXPECT_EQ(uptime.downtime(), (WallSpan{at(102), at(130)}));
}

class GatewayDowntime : public testing::Test {
 protected:
  /// `a` runs on m1, and `b` on m2. The clock then stands at second 1001.
  void begin(const std::vector<std::string>& gateways) {
    Spec spec = story_spec({"a", "b"});
    ServiceSpec& service = spec.services.front();
    service.traffic.kind = kGatewayKind;
    service.traffic.hosts = gateways;
    service.nodes.at(0).host = "m1";
    service.nodes.at(1).host = "m2";
    story.emplace(spec, std::vector<std::string>{"m1", "m2"});
    for (const std::string& host : gateways) serves(host, {});
    story->pass(seconds(1000));
  }
  void serves(const std::string& host, WallSpan downtime) {
    const DirectorView view{.process = "7",
                            .servers = {{"a", {}}, {"b", {}}},
                            .seen = Index{story->index},
                            .downtime = downtime};
    story->tell(command::ReportDirectors{host, {{"chat", view}}});
  }
  void passes(Duration time) {
    story->live(time);
    story->pass(Duration{0});
  }
  [[nodiscard]] Fared fares() const { return fared(story->engine.state(), "chat", hours(24)); }

  std::optional<ToldStory> story;
};

TEST_F(GatewayDowntime, CountsWhileItLastsAndOnlyOnce) {
  begin({"m1"});
  story->cannot_see("m1", "the gateway is down", true);
  passes(seconds(30));
  EXPECT_EQ(fares().sum.gateway_down_ms, 30'000U);
  serves("m1", {at(1000), at(1031)});
  serves("m1", {});
  serves("m1", {at(1000), at(1031)});
  EXPECT_EQ(fares().sum.down_ms, 31'000U);
  EXPECT_EQ(fares().sum.gateway_down_ms, 31'000U);
  EXPECT_EQ(fares().sum.outages, 1U);
}

TEST_F(GatewayDowntime, ARebootCountsAfterwardsAlsoAgainstTheRequests) {
  begin({"m1"});
  for (const std::uint64_t requests : {0U, 900U}) {
    const Asked asked{.source = 1, .process = 1, .requests = requests};
    story->tell(command::ReportDirectors{"m1", {}, {{"chat", asked}}});
  }
  serves("m1", {at(890), at(990)});
  EXPECT_EQ(story->events(), std::vector<std::string>{"gateway.was_down"});
  EXPECT_EQ(fares().sum.outages, 1U);
  EXPECT_EQ(fares().refused(), 100U);
  EXPECT_DOUBLE_EQ(fares().of_time().value_or(0), 0.9);
  EXPECT_DOUBLE_EQ(fares().of_requests().value_or(0), 0.9);
}

TEST_F(GatewayDowntime, OfTwoGatewaysOnlyTheTimeWithoutBothCounts) {
  begin({"m1", "m2"});
  serves("m1", {at(100), at(200)});
  EXPECT_EQ(fares().sum.down_ms, 0U);
  serves("m2", {at(150), at(400)});
  EXPECT_EQ(fares().sum.down_ms, 50'000U);
  story->cannot_see("m1", "the gateway is down", true);
  story->loses("m2");
  passes(seconds(60));
  EXPECT_EQ(fares().sum.down_ms, 50'000U) << "a gateway outlives its member";
  story->dies("b", Outcome::Timeout);
  passes(seconds(0));
  EXPECT_EQ(fares().sum.down_ms, 110'000U);
  EXPECT_EQ(fares().sum.outages, 2U);
}

TEST_F(GatewayDowntime, NothingCountsFromBeforeTheServiceOrFromTheFuture) {
  begin({"m1"});
  serves("m1", {WallTime{1}, at(1'000'000)});
  EXPECT_EQ(fares().sum.down_ms, 1'000'000U);
}

/// Both hosts have a gateway. m2 has had three of every four requests.
class LostHost : public GatewayDowntime {
 protected:
  LostHost() {
    begin({"m1", "m2"});
    requests(0, 0, 1);
    requests(1, 3, 100);
  }
  /// So many a second at each gateway.
  void requests(std::uint64_t at_m1, std::uint64_t at_m2, int length) {
    for (int second = 0; second < length; ++second) {
      told().live(seconds(1));
      for (const auto& [host, more] : {std::pair("m1", at_m1), std::pair("m2", at_m2)}) {
        const Asked asked{.source = 1, .process = 1, .requests = counts_[host] += more};
        told().tell(command::ReportDirectors{host, {}, {{"chat", asked}}});
      }
    }
  }
  void powers_off() {
    told().begin();
    told().loses("m2");
    told().dies("b", Outcome::Timeout);
  }
  ToldStory& told() { return story.value(); }

 private:
  std::map<std::string, std::uint64_t> counts_;
};

TEST_F(LostHost, IsOneCriticalAlertAndItsGatewaysShareOfTheTimeCounts) {
  powers_off();
  requests(1, 0, 200);
  ASSERT_EQ(told().heard.size(), 1U) << testing::PrintToString(told().heard);
  const auto alert = told().heard[0];
  EXPECT_LT(alert.after, seconds(60));
  EXPECT_EQ(alert.alert.severity, Severity::Critical);
  EXPECT_TRUE(says(alert, "m2 is lost. Its gateway (chat at ")) << alert;
  EXPECT_TRUE(says(alert, "its requests reach no other")) << alert;
  told().regains("m2");
  requests(1, 3, 60);
  EXPECT_NEAR(double(fares().sum.gateway_down_ms), 150'000, 2000);
  EXPECT_EQ(fares().sum.outages, 1U);
}

TEST_F(LostHost, ThatIsCriticalForItsNodesGetsNoSecondAlertForItsGateway) {
  told().director = TaskState::Failed;
  powers_off();
  requests(1, 0, 100);
  ASSERT_EQ(told().heard.size(), 1U) << testing::PrintToString(told().heard);
  EXPECT_TRUE(says(told().heard[0], "may be down too")) << told().heard[0];
}

TEST_F(LostHost, IsAWarningWithoutDowntimeIfItsRequestsReappear) {
  powers_off();
  requests(4, 0, 150);
  requests(0, 0, 100);
  ASSERT_EQ(told().heard.size(), 1U) << testing::PrintToString(told().heard);
  EXPECT_EQ(told().heard[0].alert.severity, Severity::Warning);
  EXPECT_TRUE(says(told().heard[0], "its requests now reach another")) << told().heard[0];
  EXPECT_EQ(fares().sum.down_ms, 0U);
}

class MovedUsers : public LostHost {
 protected:
  /// The gateway on `host` is stopped for so many seconds, with these requests at the other.
  void stops(const std::string& host, std::uint64_t at_other, int length) {
    told().cannot_see(host, "the gateway is down", true);
    requests(host == "m1" ? 0 : at_other, host == "m1" ? at_other : 0, length);
    serves(host, {});
  }
};

TEST_F(MovedUsers, CostNoDowntimeAtGatewaysThatStopInTurn) {
  stops("m2", 4, 400);
  stops("m1", 4, 100);
  stops("m2", 4, 100);
  EXPECT_EQ(fares().sum.down_ms, 0U);
}

TEST_F(MovedUsers, AreNotMissedAtAGatewayThatTheyLeftLongAgo) {
  requests(1, 3, 600);
  requests(4, 0, 1200);
  stops("m2", 3, 100);
  EXPECT_EQ(fares().sum.down_ms, 0U);
}

TEST_F(MovedUsers, WhoCannotMoveAreMissedAtEachStop) {
  stops("m2", 1, 900);
  const std::uint64_t first = fares().sum.down_ms;
  requests(1, 3, 10);
  stops("m2", 1, 100);
  EXPECT_NEAR(double(fares().sum.down_ms - first), 75'000, 3000);
}

TEST_F(LostHost, WhoseNodesStillRespondHasNoDowntime) {
  told().loses("m2");
  requests(1, 0, 100);
  EXPECT_EQ(fares().sum.down_ms, 0U);
}

TEST_F(LostHost, AnActionThatItsGatewayMissesLaterIsNoSecondAlert) {
  told().loses("m2");
  passes(seconds(300));
  told().tell(command::Isolate{.node = "a"});
  passes(seconds(300));
  ASSERT_EQ(told().node("a").pending_hosts.size(), 1U);
  EXPECT_EQ(told().heard.size(), 1U) << testing::PrintToString(told().heard);
}

}  // namespace fettle::core::gateway_downtime_test
