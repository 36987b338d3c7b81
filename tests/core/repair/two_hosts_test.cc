// Two hosts, of which one may be off, and changes that are no faults. They run against planted
// defects too (tests/sim/mutants).
#include <gtest/gtest.h>

#include "core/driver/level_policy.h"
#include "core/engine/members.h"
#include "core/health/standing.h"
#include "core/model/container_name.h"
#include "tests/support/told_story.h"
#include "tests/support/unit_story.h"

namespace fettle::core::two_hosts_test {

using std::chrono::minutes;
using std::chrono::seconds;

/// `a` and `b` run on m1, and `far` on m2.
Spec two_hosts(const Names& balancers = {"m1"}) {
  Spec spec = unit_spec({"a", "b", "far"});
  ServiceSpec& service = spec.services.front();
  service.nodes.at(0).host = service.nodes.at(1).host = "m1";
  service.traffic.hosts = balancers;
  return spec;
}

struct TwoHosts : ToldStory {
  explicit TwoHosts(Spec spec = two_hosts()) : ToldStory(std::move(spec), {"m1", "m2"}) {
    for (const char* member : {"m1", "m2"}) {
      MemberFacts facts = engine.state().members.at(member);
      facts.allow["units"] = {"*.service"};
      meets(facts);
    }
    of_setup_ = engine.state().incidents.size();
  }
  void reports_life(const std::string& name, std::uint64_t life) {
    says(spec_of(engine.state(), name)->host, name,
         {.question = kProcess,
          .grade = Verdict::Healthy,
          .outcome = Outcome::Pass,
          .host = {.life = life}});
    live(Duration{0});
  }
  /// The spec in force, with a change.
  void applies(const std::function<void(ServiceSpec&)>& change) {
    Spec spec = engine.state().spec;
    change(spec.services.front());
    ASSERT_TRUE(tell(command::ApplySpec{.spec = spec, .any_base = true, .by = "test"}).ok);
  }
  [[nodiscard]] std::size_t incidents() const {
    return engine.state().incidents.size() - of_setup_;
  }

 private:
  std::size_t of_setup_ = 0;
};

TEST(LostMember, HasNoVoteUntilItIsBack) {
  TwoHosts site;
  site.says("m1", "far", Verdict::Down, Outcome::Timeout);
  EXPECT_EQ(site.node("far").verdict, Verdict::Healthy);
  site.loses("m2");
  EXPECT_EQ(site.node("far").verdict, Verdict::Down);
  EXPECT_EQ(site.node("far").admin, Admin::Isolated);
  site.regains("m2");
  site.says("m1", "a", Verdict::Down, Outcome::Refused);
  EXPECT_EQ(site.node("a").verdict, Verdict::Healthy);
}

TEST(LostMember, KeepsNoRecoveredNodeOutOfTraffic) {
  TwoHosts site;
  site.dies("a");
  site.loses("m2");
  site.returns("a");
  EXPECT_EQ(site.node("a").admin, Admin::InService);
}

TEST(LostMember, LeavesNoNodeHealthyThatOnlyItReached) {
  Spec spec = two_hosts();
  spec.services.front().nodes.back().follows_container = true;
  spec.services.front().nodes.back().unit = unit_of_container("far");
  TwoHosts site(spec);
  ASSERT_EQ(site.node("far").verdict, Verdict::Healthy);
  site.loses("m2");
  EXPECT_EQ(site.node("far").verdict, Verdict::Unknown);
}

TEST(LostMember, ItsLoadBalancerMaySendRequestsUntilItsNodesAreGoneToo) {
  TwoHosts site(two_hosts({"m1", "m2"}));
  site.loses("m2");
  const ServerView avoided{
      .idle = true, .pending = Pending::None, .suspected = DivertCause::Waiting};
  site.dies("far", Outcome::Refused);  // so its host is up
  site.dies("a", Outcome::Timeout);
  site.shows("m1", {{"a", avoided}});
  site.live(minutes(2));  // two of three nodes have failed, which is a panic
  EXPECT_EQ(pending_at(site.engine.state(), "a"), Pending::Unknown);
  EXPECT_EQ(units_of(site, kRestartUnit), Names{});
  site.dies("far", Outcome::Timeout);
  site.shows("m1", {{"a", avoided}});
  site.live(seconds(10));
  EXPECT_EQ(units_of(site, kRestartUnit), Names{"a.service"});
}

TEST(LostMember, ANodeInMaintenanceReturnsAfterItsHostsReboot) {
  TwoHosts site;
  site.tell(command::Maintain{.node = "far", .by = "test"});
  site.live(seconds(1));
  site.loses("m2");
  site.dies("far", Outcome::Timeout);
  site.regains("m2");
  site.returns("far");
  site.live(seconds(10));
  EXPECT_EQ(site.node("far").admin, Admin::InService);
}

TEST(NoCapacity, ANodeWhoseStuckRequestsWereSavedLeavesBesideADrainedOne) {
  TwoHosts site;
  site.tell(command::Isolate{.node = "far", .by = "test"});
  site.live(seconds(10));
  site.shows("m1", {{"a", {.convicted = Conviction::Stalled}}});
  site.live(Duration{0});
  EXPECT_EQ(site.node("a").admin, Admin::Isolated);
  EXPECT_EQ(units_of(site, kRestartUnit), Names{}) << "a stall is no proof of a hang";
}

TEST(NoCapacity, ASilentNodeLeavesBesideADrainedOneAsSoonAsItsHangIsProven) {
  Spec spec = two_hosts();
  spec.services.front().builtin = BuiltIn::Isolate;  // a restart would have a timer of its own
  spec.services.front().hang_after = seconds(100);
  TwoHosts site(spec);
  site.tell(command::Isolate{.node = "far", .by = "test"});
  site.live(seconds(10));
  site.dies("a", Outcome::Timeout);
  site.live(seconds(99));
  EXPECT_EQ(site.node("a").admin, Admin::InService);
  site.live(seconds(2));
  EXPECT_EQ(site.node("a").admin, Admin::Isolated);
}

TEST(UnseenReboot, EndsMaintenanceButARestartOfTheMemberDoesNot) {
  TwoHosts site;
  site.reports_life("a", 7);
  site.tell(command::Maintain{.node = "a", .by = "test"});
  site.live(seconds(1));
  for (const std::uint64_t life : {0U, 7U}) site.reports_life("a", life);
  site.live(minutes(1));
  site.reports_life("a", 8);
  site.live(seconds(9));
  EXPECT_EQ(site.node("a").admin, Admin::Maintenance);
  site.live(seconds(1));
  EXPECT_EQ(site.node("a").admin, Admin::InService);
}

TEST(QuietChanges, ANewNodeOrAddressIsAFaultOnlyIfTheGatewayLacksItAtItsNextPoll) {
  Spec spec = two_hosts();
  spec.services.front().traffic.kind = kGatewayKind;
  TwoHosts site(spec);
  const std::map<std::string, ServerView> old{
      {"a", {.address = "10.0.0.11:8000"}}, {"b", {}}, {"far", {}}};
  const auto polls = [&] {
    const DirectorView view{.process = "7", .servers = old, .seen = Index{site.index}};
    site.tell(command::ReportDirectors{"m1", {{"chat", view}}});
  };
  polls();
  site.applies([](ServiceSpec& service) {
    service.nodes.front().address.port = 8001;
    service.nodes.push_back({.name = "new", .address = {"10.0.0.20", 8000}});
  });
  EXPECT_EQ(site.incidents(), 0U);
  polls();
  EXPECT_EQ(site.incidents(), 2U);
}

TEST(QuietChanges, AGroupThatIsFoundedFromOneMemberWaitsForItsAllowList) {
  Spec spec = story_spec({"a", "b"});
  spec.services.front().traffic.hosts.clear();
  EngineStory story(spec, {"m1"});
  MemberFacts facts = story.engine.state().members.at("m1");
  facts.allow["haproxy"] = {spec.services.front().traffic.place};
  story.meets(facts);
  const std::size_t before = story.engine.state().incidents.size();
  story.index = story.engine.keep_only(Index{story.index}, {.survivor = "m1"}).value;
  story.pass(seconds(1));
  story.meets(facts);
  EXPECT_EQ(story.engine.state().incidents.size(), before);
}

TEST(QuietChanges, APlannedRestartHasAnIncidentOnlyIfItFails) {
  TwoHosts site;
  const auto restarts = [&](const std::string& name) {
    site.tell(command::Restart{{name}, false, "test", ""});
    site.live(seconds(1));
    site.no_request_runs();
    site.dies(name);
  };
  restarts("a");
  site.returns("a");
  EXPECT_EQ(site.node("a").admin, Admin::InService);
  restarts("b");
  EXPECT_EQ(units_of(site, kRestartUnit), (Names{"a.service", "b.service"}));
  EXPECT_EQ(site.incidents(), 0U);
  site.live(minutes(30));
  EXPECT_TRUE(site.node("b").incident);
  EXPECT_FALSE(site.heard.empty());
}

TEST(QuietChanges, APreviousModelNeedsItsLevel) {
  Spec spec = story_spec({"a"});
  const EngineStory story(spec, {"m1"}, kGateQuietChanges - 1);
  spec.services.front().model = {.id = "new", .previous = "old"};
  EXPECT_FALSE(check_level(story.engine.state(), spec));
}

}  // namespace fettle::core::two_hosts_test
