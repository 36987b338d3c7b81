// Stories of diversions: what the group makes of a host's suspicion, and of its conviction.
#include "core/repair/diversions.h"

#include <gtest/gtest.h>

#include "tests/support/told_story.h"
#include "tests/support/unit_story.h"

namespace fettle::core::diversions_test {

using std::chrono::minutes;
using std::chrono::seconds;
using Nodes = std::set<std::string>;

/// A service whose load balancer is on m1, and whose nodes Fettle may restart.
struct Fleet {
  explicit Fleet(Spec spec) : story(std::move(spec)) {
    MemberFacts facts = story.engine.state().members.at("m2");
    facts.allow["units"] = {"*.service"};
    story.meets(facts);
    story.begin();
  }
  explicit Fleet(const Names& nodes = {"a", "b", "c"}) : Fleet(unit_spec(nodes)) {}

  void suspects(const Names& nodes, DivertCause cause = DivertCause::Failures) {
    std::map<std::string, ServerView> servers;
    for (const std::string& node : nodes) servers[node].suspected = cause;
    story.shows("m1", servers);
    story.live(Duration{0});
  }
  void convicts(const std::string& node, Conviction conviction) {
    for (int poll = 0; poll < 2; ++poll) {
      const bool out = story.node(node).admin != Admin::InService;
      story.shows("m1", {{node, {.idle = out, .pending = Pending::None, .convicted = conviction}}});
      story.live(Duration{0});
    }
  }
  [[nodiscard]] Nodes diverted() const {
    return story.engine.director_watches("m1").at(0).diverted;
  }
  [[nodiscard]] std::optional<Rule> held_by(const std::string& node) const {
    const auto hold = why_not_diverted(story.engine.state(), node);
    return hold ? std::optional(hold->rule) : std::nullopt;
  }

  ToldStory story;
};

TEST(Convictions, OfAStallAreDatedFromWhenUsersBeganToWait) {
  Spec spec = unit_spec({"a", "b", "c"});
  spec.services[0].probes.push_back(
      {.name = "traffic", .kind = "tcp", .from = kUsers.from, .fault_class = kUsers.fault_class});
  Fleet fleet(spec);
  fleet.story.says(
      "m1", "a",
      {.question = kUsers, .grade = Verdict::Healthy, .age = seconds(20), .calls = true});
  fleet.story.pass(seconds(3));
  fleet.convicts("a", Conviction::Stalled);
  EXPECT_EQ(fleet.story.last_incident().mttd_ms, 23'000);
}

TEST(Diversions, ThatBeganBeforeAnIncidentAreKeptInIt) {
  Fleet fleet;
  fleet.suspects({"a"});
  const WallTime since = fleet.story.engine.state().diversions.at("a").since;
  fleet.story.live(seconds(5));
  fleet.story.all_say("a", Verdict::Down, Outcome::Refused);
  const Incident incident = fleet.story.last_incident();
  EXPECT_EQ(incident.diverted_at.value_or(WallTime{}).ms, since.ms);
  EXPECT_LT(since.ms, incident.detected_at.ms);
}

TEST(Diversions, FollowTheSuspicionAndAreNoVerdict) {
  Fleet fleet;
  const std::size_t incidents = fleet.story.engine.state().incidents.size();
  fleet.suspects({"a"});
  EXPECT_EQ(fleet.diverted(), Nodes{"a"});
  EXPECT_EQ(fleet.story.node("a").verdict, Verdict::Healthy);
  EXPECT_EQ(fleet.story.node("a").admin, Admin::InService);
  fleet.story.live(seconds(20));
  fleet.suspects({});
  EXPECT_EQ(fleet.diverted(), Nodes{});
  fleet.story.live(minutes(30));
  EXPECT_TRUE(fleet.story.engine.state().diversions.empty());
  EXPECT_EQ(fleet.story.engine.state().incidents.size(), incidents);
  EXPECT_TRUE(fleet.story.performed.empty());
}

TEST(Diversions, TakeAtMostAThirdAndTheFirstKeepsItsPlace) {
  Fleet fleet({"a", "b", "c", "d", "e", "f", "g"});
  fleet.suspects({"f", "g"});
  fleet.suspects({"a", "f", "g"});
  EXPECT_EQ(fleet.diverted(), (Nodes{"f", "g"}));
  EXPECT_EQ(fleet.held_by("a"), Rule::DivertLimit);
  fleet.suspects({"a", "g"});
  EXPECT_EQ(fleet.diverted(), (Nodes{"a", "g"}));
}

TEST(Diversions, TakeOneOfTwoAndNeverTheOnlyNode) {
  Fleet two({"a", "b"});
  two.suspects({"a", "b"});
  EXPECT_EQ(two.diverted(), Nodes{"a"});
  Fleet one(Names{"a"});
  one.suspects({"a"});
  EXPECT_EQ(one.diverted(), Nodes{});
}

TEST(Diversions, YieldWhenLessThanHalfWouldServe) {
  Fleet fleet;
  fleet.suspects({"a"});
  fleet.story.all_say("b", Verdict::Down, Outcome::Refused);
  EXPECT_EQ(fleet.diverted(), Nodes{});
  EXPECT_EQ(fleet.held_by("a"), Rule::DivertLimit);
}

TEST(Diversions, LeaveMinHealthy) {
  Spec spec = unit_spec({"a", "b", "c"});
  spec.services[0].min_healthy = 3;
  Fleet fleet(spec);
  fleet.suspects({"a"});
  EXPECT_EQ(fleet.diverted(), Nodes{});
}

TEST(Diversions, DoNotBeginDuringAFreezeButStillEnd) {
  Fleet fleet;
  fleet.suspects({"a"});
  fleet.story.tell(command::Freeze{.length = minutes(5), .by = "operator"});
  EXPECT_EQ(fleet.diverted(), Nodes{"a"});
  fleet.suspects({"b"});
  EXPECT_EQ(fleet.diverted(), Nodes{});
  EXPECT_EQ(fleet.held_by("b"), Rule::Freeze);
  fleet.story.live(minutes(5));
  EXPECT_EQ(fleet.diverted(), Nodes{"b"});
}

TEST(Diversions, AreOffWhereIsolationIsUnlessTheServiceAsksForThem) {
  const auto diverts_with = [](const std::function<void(Spec&)>& change) {
    Spec spec = unit_spec({"a", "b", "c"});
    change(spec);
    Fleet fleet(spec);
    fleet.suspects({"a"});
    return !fleet.diverted().empty();
  };
  EXPECT_FALSE(diverts_with([](Spec& spec) { spec.services[0].divert = Divert::Off; }));
  EXPECT_FALSE(diverts_with([](Spec& spec) { spec.services[0].builtin = BuiltIn::Off; }));
  EXPECT_FALSE(diverts_with([](Spec& spec) { spec.services[0].max_isolated = 0; }));
  EXPECT_FALSE(diverts_with([](Spec& spec) {
    StepSpec step = spec.own.at(Does::TakeOut);
    step.id = "out";
    spec.playbooks.push_back({.name = "asks", .mode = Mode::Approve, .steps = {step}});
  }));
  EXPECT_TRUE(diverts_with([](Spec& spec) {
    spec.services[0].max_isolated = 0;
    spec.services[0].divert = Divert::On;
  }));
}

TEST(Diversions, EndOnAnOperatorsOrderForTenMinutes) {
  Fleet fleet;
  fleet.suspects({"a"});
  EXPECT_TRUE(fleet.story.tell(command::Restore{.node = "a", .by = "operator"}).ok);
  fleet.suspects({});
  fleet.story.live(minutes(9));
  fleet.suspects({"a"});
  EXPECT_EQ(fleet.held_by("a"), Rule::Person);
  fleet.story.live(minutes(1));
  EXPECT_EQ(fleet.diverted(), Nodes{"a"});
}

TEST(Diversions, EndWhenTheirWitnessIsLost) {
  Fleet fleet;
  fleet.suspects({"a"});
  fleet.story.loses("m1");
  EXPECT_FALSE(is_diverted(fleet.story.engine.state(), "a"));
}

TEST(Diversions, AreForgottenWithTheirService) {
  Fleet fleet;
  fleet.suspects({"a"});
  Spec spec = fleet.story.engine.state().spec;
  spec.services.clear();
  const command::ApplySpec apply{
      .spec = spec, .any_base = true, .removal = command::Removal::Abandon};
  EXPECT_TRUE(fleet.story.tell(apply).ok);
  fleet.story.live(minutes(10));
  EXPECT_TRUE(fleet.story.engine.state().diversions.empty());
}

TEST(Diversions, ForFailuresAlertAfterTwoMinutesInSpiteOfTrials) {
  Fleet fleet;
  for (int trial = 0; trial < 2; ++trial) {
    fleet.suspects({"a"});
    fleet.story.live(seconds(55));
    fleet.suspects({});
    fleet.story.live(seconds(1));
  }
  EXPECT_EQ(fleet.story.heard.size(), 0U);
  fleet.suspects({"a"});
  fleet.story.live(seconds(15));
  ASSERT_EQ(fleet.story.heard.size(), 1U);
  EXPECT_TRUE(says(fleet.story.heard[0], "a of chat has been diverted for 2m"));
  fleet.suspects({});
  fleet.story.live(minutes(5));
  ASSERT_EQ(fleet.story.heard.size(), 2U);
  EXPECT_EQ(fleet.story.heard[1].alert.status, AlertStatus::Resolved);
}

TEST(Diversions, ForWaitingAlertOnlyAfterHangAfter) {
  Fleet fleet;
  fleet.suspects({"a"}, DivertCause::Waiting);
  fleet.story.live(minutes(9));
  EXPECT_EQ(fleet.story.heard.size(), 0U);
  fleet.story.live(minutes(2));
  EXPECT_EQ(fleet.story.heard.size(), 1U);
}

TEST(Convictions, MakeANodeDownThoughItsProbesPass) {
  Fleet fleet;
  fleet.convicts("a", Conviction::Errors);
  EXPECT_EQ(fleet.story.node("a").verdict, Verdict::Down);
  EXPECT_EQ(fleet.story.node("a").admin, Admin::Isolated);
  EXPECT_EQ(units_of(fleet.story, kRestartUnit), Names{"a.service"});
}

TEST(Convictions, TakeOutANodeThatHasNeverPassedAProbe) {
  EngineStory story(story_spec({"a", "b", "c"}));
  story.all_say("b", Verdict::Healthy);
  story.all_say("c", Verdict::Healthy);
  story.all_say("a", Verdict::Down, Outcome::BadStatus);
  story.shows("m1", {});
  EXPECT_EQ(story.acted_on(kIsolate), Names{});
  story.shows("m1", {{"a", {.convicted = Conviction::Unavailable}}});
  EXPECT_EQ(story.acted_on(kIsolate), Names{"a"});
}

TEST(Convictions, OfAStallTakeANodeOutWithoutRestartOrAlert) {
  Fleet fleet;
  fleet.convicts("a", Conviction::Stalled);
  fleet.story.live(minutes(9));
  EXPECT_EQ(fleet.story.node("a").verdict, Verdict::Degraded);
  EXPECT_EQ(fleet.story.node("a").admin, Admin::Isolated);
  fleet.convicts("a", Conviction::None);
  EXPECT_EQ(fleet.story.node("a").admin, Admin::InService);
  EXPECT_EQ(units_of(fleet.story, kRestartUnit), Names{});
  EXPECT_EQ(fleet.story.heard.size(), 0U);
}

TEST(Convictions, DoNotCountWhileTheNodeServesAnotherLoadBalancer) {
  Spec spec = unit_spec({"a", "b", "c"});
  spec.services[0].traffic.hosts = {"m1", "m3"};
  Fleet fleet(spec);
  const auto diverted_at_m3 = [&] {
    return fleet.story.engine.director_watches("m3").at(0).diverted;
  };
  fleet.story.shows("m3", {{"a", {.serving = true}}});
  fleet.suspects({"a"});
  EXPECT_EQ(fleet.diverted(), Nodes{"a"});
  EXPECT_EQ(diverted_at_m3(), Nodes{});
  fleet.suspects({"a"}, DivertCause::Canary);
  EXPECT_EQ(diverted_at_m3(), Nodes{"a"});
  fleet.convicts("a", Conviction::Errors);
  EXPECT_EQ(fleet.story.node("a").verdict, Verdict::Healthy);
  fleet.story.shows("m3", {});
  EXPECT_EQ(fleet.story.node("a").verdict, Verdict::Down);
}

TEST(Convictions, CountOnceTheLoadBalancerThatTheNodeServedLeavesTheSpec) {
  Spec spec = unit_spec({"a", "b", "c"});
  spec.services[0].traffic.hosts = {"m1", "m3"};
  Fleet fleet(spec);
  fleet.story.shows("m3", {{"a", {.serving = true}}});
  fleet.convicts("a", Conviction::Errors);
  ASSERT_EQ(fleet.story.node("a").verdict, Verdict::Healthy);
  spec.services[0].traffic.hosts = {"m1"};
  ASSERT_TRUE(fleet.story.tell(command::ApplySpec{.spec = spec, .any_base = true}).ok);
  EXPECT_EQ(fleet.story.node("a").verdict, Verdict::Down);
}

/// A quorum saw the probes of `a` time out while it served. Now only one observer still says so.
void leave_old_timeout(Fleet& fleet) {
  fleet.story.shows("m1", {{"a", {.evidence = Evidence::Answers}}});
  fleet.story.all_say("a", Verdict::Down, Outcome::Timeout);
  fleet.story.says("m1", "a", Verdict::Unknown, Outcome::Nothing);
  fleet.story.says("m2", "a", Verdict::Healthy);
  ASSERT_NE(fleet.story.node("a").verdict, Verdict::Down);
}

TEST(Convictions, AreNotHiddenByWhatFewerThanAQuorumSee) {
  Fleet fleet;
  leave_old_timeout(fleet);
  fleet.convicts("a", Conviction::Errors);
  EXPECT_EQ(fleet.story.node("a").verdict, Verdict::Down);
  EXPECT_EQ(fleet.story.node("a").cause_of, kUsers);
}

TEST(Convictions, OfAStallLetNoFewerThanAQuorumTakeTheNodeDownAfterwards) {
  Fleet fleet;
  leave_old_timeout(fleet);
  fleet.convicts("a", Conviction::Stalled);
  ASSERT_TRUE(is_stalled(fleet.story.node("a")));
  fleet.convicts("a", Conviction::None);
  EXPECT_NE(fleet.story.node("a").verdict, Verdict::Down);
}

TEST(Convictions, For503Or404BringNoRestartAndLastWhileTheLoadBalancerIsAway) {
  Fleet fleet;
  fleet.convicts("a", Conviction::Unavailable);
  fleet.story.cannot_see("m1", "connection refused");
  fleet.story.live(minutes(20));
  EXPECT_EQ(fleet.story.node("a").verdict, Verdict::Down);
  EXPECT_EQ(units_of(fleet.story, kRestartUnit), Names{});
  fleet.convicts("a", Conviction::None);
  fleet.story.live(seconds(10));
  EXPECT_EQ(fleet.story.node("a").admin, Admin::InService);
}

}  // namespace fettle::core::diversions_test
