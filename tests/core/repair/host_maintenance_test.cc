// `fettle maintain --host` and `fettle restore --host`. These stories run against planted defects
// too (tests/sim/mutants).
#include "core/repair/host_maintenance.h"

#include <gtest/gtest.h>

#include "core/driver/level_policy.h"
#include "core/state/maintained_hosts.h"
#include "tests/support/told_story.h"
#include "tests/support/unit_story.h"

namespace fettle::core::host_maintenance_test {
namespace {

using std::chrono::hours;
using std::chrono::minutes;
using std::chrono::seconds;

/// Each of m1, m2 and m3 has a gateway. The nodes run on them in that order.
Spec on_hosts(const Names& nodes) {
  Spec spec = story_spec(nodes);
  ServiceSpec& service = spec.services.front();
  for (std::size_t i = 0; i < nodes.size(); ++i)
    service.nodes[i].host = "m" + std::to_string((i % 3) + 1);
  service.probes.front().start_period = minutes(15);
  service.traffic.kind = kGatewayKind;
  service.traffic.hosts = {"m1", "m2", "m3"};
  return spec;
}

struct Hosts : ToldStory {
  explicit Hosts(Spec spec = on_hosts({"a", "b", "c"}), Names members = {"m1", "m2", "m3"})
      : ToldStory(std::move(spec), std::move(members)) {}

  ClientAnswer maintains(const std::string& host, bool force = false) {
    return orders(command::MaintainHost{.host = host, .force = force, .by = "ann"});
  }
  ClientAnswer restores(const std::string& host) {
    return orders(command::RestoreHost{.host = host, .by = "ann"});
  }
  ClientAnswer orders(Command command) {
    ClientAnswer answer = tell(std::move(command));
    live(Duration{0});
    return answer;
  }
  /// Each live host reports its gateway, at which no request runs. It has been drained if `left`.
  void report(bool left = true) {
    for (const std::string& host : Names(engine.state().spec.services.front().traffic.hosts)) {
      if (engine.state().lost.contains(host)) continue;
      DirectorView view{.process = "7", .seen = Index{index}};
      for (const auto& [name, one] : engine.state().nodes) {
        const bool out = one.admin != Admin::InService;
        view.servers[name] = {
            .admin = out ? ServerAdmin::Maint : ServerAdmin::Ready, .sends = !out, .idle = out};
      }
      if (left) view.left_until = gateway(host).maintained_until;
      tell(command::ReportDirectors{host, {{"chat", std::move(view)}}});
    }
    live(Duration{0});
  }
  [[nodiscard]] GatewayWatch gateway(const std::string& host) const {
    return engine.director_watches(host).at(0).gateway;
  }
  [[nodiscard]] Names waits(const std::string& host) const {
    return maintenance_waits_for(engine.state(), host);
  }
  [[nodiscard]] Names texts() const {
    Names all;
    for (const Message& one : heard) all.push_back(one.alert.text);
    return all;
  }
};

TEST(HostMaintenance, DrainsAllItsNodesBeyondTheLimitsAndThenItsGateway) {
  Hosts site(on_hosts({"a", "b", "c", "d"}));
  ASSERT_LT(site.engine.state().spec.services[0].max_isolated, 2U);
  EXPECT_EQ(site.maintains("m1").text, "m1 is in maintenance until 01:00 UTC.");
  EXPECT_EQ(site.node("a").admin, Admin::Maintenance);
  EXPECT_EQ(site.node("d").admin, Admin::Maintenance);
  EXPECT_EQ(site.waits("m1"), (Names{"a still has requests", "d still has requests"}));
  EXPECT_EQ(site.gateway("m1").leaves_within, minutes(5));
  EXPECT_EQ(site.gateway("m2").maintained_until, WallTime{});
  EXPECT_FALSE(site.gateway("m2").stopped);
  site.report(false);
  EXPECT_EQ(site.waits("m1"), Names{"its gateway has not been drained"});
  site.report();
  EXPECT_EQ(site.waits("m1"), Names{});
}

TEST(HostMaintenance, LastsThroughRebootsAndAlertsNobodyUntilItsNodeHasLoaded) {
  Hosts site;
  site.report();
  site.maintains("m3");
  site.cannot_see("m3", "the gateway is down", true);
  site.live(minutes(3));
  for (int reboot = 0; reboot < 2; ++reboot) {
    site.loses("m3");
    site.dies("c", Outcome::Timeout);
    site.live(minutes(10));
    site.regains("m3");
    site.report();
    site.returns("c");
    site.live(minutes(1));
    EXPECT_EQ(site.node("c").admin, Admin::Maintenance);
  }
  site.dies("c");
  EXPECT_EQ(site.restores("m3").text, "the maintenance of m3 has ended");
  EXPECT_EQ(site.gateway("m3").maintained_until, WallTime{});
  site.live(minutes(10));
  EXPECT_EQ(site.waits("m3"), Names{"c does not serve yet"});
  site.returns("c");
  site.report();
  EXPECT_EQ(site.node("c").admin, Admin::InService);
  EXPECT_TRUE(site.engine.state().maintained.empty());
  site.live(hours(1));
  EXPECT_EQ(site.texts(), Names{});
}

TEST(HostMaintenance, ThatExpiresWithItsHostAwayIsAlertedAtOnce) {
  Hosts site;
  site.report();
  site.maintains("m3");
  site.loses("m3");
  site.dies("c", Outcome::Timeout);
  site.live(minutes(59));
  EXPECT_EQ(site.texts(), Names{});
  site.live(minutes(2));
  ASSERT_EQ(site.heard.size(), 1U);
  EXPECT_TRUE(says(site.heard[0], "member m3 is lost")) << site.heard[0];
  EXPECT_TRUE(says(site.heard[0], "Its maintenance has expired")) << site.heard[0];
}

TEST(HostMaintenance, ThatExpiresWithItsHostBackReturnsItsNodesQuietly) {
  Hosts site;
  site.maintains("m3");
  site.dies("c");
  site.live(minutes(10));
  site.returns("c");
  site.live(hours(1));
  EXPECT_EQ(site.node("c").admin, Admin::InService);
  EXPECT_EQ(site.texts(), Names{});
}

TEST(HostMaintenance, ExpiresByTheWallClockWhileNoVoterRuns) {
  Hosts site;
  site.maintains("m3");
  const WallTime later{site.engine.state().wall.ms + (std::int64_t{2} * 3'600'000)};
  site.engine.apply(
      Index{++site.index},
      {.level = EngineStory::level, .stamp = site.now, .wall = later, .command = command::Wake{}});
  EXPECT_TRUE(site.engine.state().maintained.empty());
}

TEST(HostMaintenance, ANodeThatDoesNotReturnIsAlertedAfterItsStartPeriod) {
  Hosts site;
  site.maintains("m3");
  site.dies("c");
  site.restores("m3");
  site.live(minutes(14));
  EXPECT_EQ(site.texts(), Names{});
  site.live(minutes(2));
  EXPECT_EQ(site.heard.size(), 1U);
}

TEST(HostMaintenance, MutesNoOtherHost) {
  Hosts site;
  site.report();
  site.maintains("m3");
  site.loses("m2");
  site.live(minutes(10));
  ASSERT_FALSE(site.heard.empty());
  EXPECT_TRUE(says(site.heard[0], "member m2 is lost")) << site.heard[0];
}

TEST(HostMaintenance, IsRefusedIfTheQuorumWouldGoUnlessForced) {
  Hosts site;
  site.maintains("m1");
  EXPECT_EQ(leaderless_until(site.engine.state()), WallTime{});
  EXPECT_EQ(voters_beside(site.engine.state(), "m2"), Names{"m3"});
  EXPECT_EQ(site.maintains("m2").text,
            "without m2 the cluster would lose its quorum: m1 is in maintenance. To do it all the "
            "same: --force");
  EXPECT_EQ(site.node("b").admin, Admin::InService);
  EXPECT_TRUE(site.maintains("m1").ok);
  site.restores("m1");
  site.loses("m3");
  EXPECT_TRUE(site.maintains("m2").text.contains("m3 is lost"));
  EXPECT_TRUE(site.maintains("m3").ok);
  EXPECT_TRUE(site.maintains("m2", true).ok);
  EXPECT_GT(leaderless_until(site.engine.state()), site.engine.state().wall);
  EXPECT_EQ(site.maintains("m9", true).text, "no member named m9. The cluster has m1, m2, m3");
}

TEST(HostMaintenance, IsRefusedForTheLastNodeOfReplicasUnlessForced) {
  Hosts site(on_hosts({"a", "b"}));
  site.dies("b");
  EXPECT_EQ(site.maintains("m1").text,
            "without m1 the service chat would lose its last node. To do it all the same: --force");
  EXPECT_TRUE(site.maintains("m1", true).text.ends_with("so it serves nobody meanwhile."));
  EXPECT_EQ(site.node("a").admin, Admin::Maintenance);

  Spec spec = on_hosts({"a", "b", "c"});
  spec.services[0].min_healthy = 3;
  EXPECT_TRUE(Hosts(spec).maintains("m1").text.contains("would keep 2 of the 3 nodes"));
}

TEST(HostMaintenance, OfASingleHostRefusesRequestsAtOnceAndIsNoOutage) {
  Spec spec = on_hosts({"a"});
  spec.services[0].traffic.hosts = {"m1"};
  spec.services[0].nodes[0].host.clear();
  spec.services[0].nodes[0].address.host = "127.0.0.1";
  Hosts site(spec, {"m1"});
  site.report();
  ASSERT_TRUE(site.maintains("m1").ok);
  EXPECT_TRUE(site.gateway("m1").stopped);
  site.cannot_see("m1", "the gateway is down", true);
  site.dies("a");
  site.live(minutes(10));
  site.report();
  site.restores("m1");
  EXPECT_FALSE(site.gateway("m1").stopped);
  site.live(minutes(5));
  site.returns("a");
  site.report();
  EXPECT_EQ(site.node("a").admin, Admin::InService);
  site.live(hours(1));
  EXPECT_EQ(site.texts(), Names{});
  EXPECT_TRUE(site.engine.state().outages.empty());
}

TEST(HostMaintenance, KeepsAModelOutUntilTheLastOfItsHostsIsRestored) {
  Spec spec = on_hosts({"a"});
  spec.services[0].traffic.hosts = {"m1", "m2"};
  spec.services[0].nodes[0].parts = {{.host = "m1", .unit = "head.service"},
                                     {.host = "m2", .unit = "worker.service"}};
  Hosts site(spec, {"m1", "m2"});
  site.maintains("m2");
  EXPECT_EQ(site.node("a").admin, Admin::Maintenance);
  EXPECT_GT(leaderless_until(site.engine.state()), site.engine.state().wall);
  site.maintains("m1");
  site.restores("m2");
  EXPECT_EQ(site.node("a").admin, Admin::Maintenance);
  site.restores("m1");
  EXPECT_EQ(site.node("a").admin, Admin::InService);
}

TEST(HostMaintenance, LeavesAnOperatorsOtherOrdersInForce) {
  Hosts site(on_hosts({"a", "b", "c", "d"}));
  site.orders(command::Isolate{.node = "a", .by = "bob"});
  site.maintains("m1");
  site.restores("m1");
  EXPECT_TRUE(kept_out_by_person(site.node("a")));
  EXPECT_EQ(site.node("d").admin, Admin::InService);
  EXPECT_TRUE(site.engine.state().maintained.empty());
  EXPECT_EQ(site.restores("m1").text, "m1 is not in maintenance");
}

TEST(HostMaintenance, NamesANodeThatCouldNotBeTakenOut) {
  Hosts site;
  site.director = TaskState::Failed;
  site.maintains("m3");
  site.live(minutes(10));
  EXPECT_EQ(undrained_nodes(site.engine.state(), "m3"), Names{"c"});
}

TEST(HostMaintenance, LetsAWarmStandbyTakeOverFirst) {
  Spec spec = on_hosts({"a", "b"});
  spec.services[0].nodes[1].role = NodeRole::Standby;
  Hosts site(spec);
  site.report();
  const std::size_t before = site.performed.size();
  ASSERT_TRUE(site.maintains("m1").ok);
  EXPECT_EQ(site.node("a").admin, Admin::Maintenance);
  EXPECT_EQ(site.node("b").admin, Admin::InService);
  EXPECT_EQ(text_option(site.performed.at(before).input, "server"), "b");
}

TEST(HostMaintenance, NeedsItsLevel) {
  State state;
  state.level = kGateHostMaintenance - 1;
  EXPECT_FALSE(check_command_level(state, command::MaintainHost{}));
  EXPECT_FALSE(check_command_level(state, command::RestoreHost{}));
}

}  // namespace
}  // namespace fettle::core::host_maintenance_test
