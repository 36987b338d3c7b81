// Stories of a service in observe mode: Fettle records what it would do, alerts, and changes
// nothing.
#include "core/repair/observe_mode.h"

#include <gtest/gtest.h>

#include "core/driver/level_policy.h"
#include "core/health/observed.h"
#include "core/repair/diversions.h"
#include "tests/support/told_story.h"
#include "tests/support/unit_story.h"

namespace fettle::core::observe_mode_test {

using std::chrono::hours;
using std::chrono::minutes;
using std::chrono::seconds;

Spec observing(Spec spec = unit_spec({"a", "b", "c"})) {
  spec.services[0].observes = true;
  return spec;
}

Spec with_playbook(PlaybookSpec one) {
  Spec spec = unit_spec({"a", "b", "c"});
  spec.playbooks = {std::move(one)};
  return spec;
}

/// A service whose nodes Fettle may restart.
struct Site : ToldStory {
  explicit Site(Spec spec = observing()) : ToldStory(std::move(spec)) {
    MemberFacts facts = state().members.at("m2");
    facts.allow["units"] = {"*.service"};
    facts.allow["exec"] = {"/usr/local/lib/fettle/*"};
    meets(facts);
    begin();
  }
  [[nodiscard]] const State& state() const { return engine.state(); }
  void switches_to(Mode mode) {
    Spec spec = state().spec;
    spec.services[0].observes = mode == Mode::Observe;
    ASSERT_TRUE(tell(command::ApplySpec{.spec = std::move(spec), .any_base = true}).ok);
    live(Duration{0});
  }
  void suspects(const Names& nodes, DivertCause cause = DivertCause::Failures) {
    std::map<std::string, ServerView> servers;
    for (const std::string& name : nodes) servers[name].suspected = cause;
    shows("m1", servers);
  }
  void suspects_briefly(const std::string& name) {
    suspects({name});
    live(seconds(5));
    suspects({});
    live(minutes(1));
  }
  [[nodiscard]] DirectorWatch watch() const { return engine.director_watches("m1").at(0); }
  [[nodiscard]] Names would(const std::string& name) const {
    return would_have_been(state().incidents.at(*node(name).last_incident));
  }
  [[nodiscard]] std::vector<const Incident*> records() const {
    std::vector<const Incident*> found;
    for (const auto& [id, incident] : state().incidents) {
      if (is_diversion_record(incident)) found.push_back(&incident);
    }
    return found;
  }
};

TEST(ObserveMode, RecordsAnIsolationAndARestartAndAlerts) {
  Site site;
  site.dies("a");
  site.live(minutes(1));
  EXPECT_TRUE(site.performed.empty());
  EXPECT_EQ(site.node("a").admin, Admin::InService);
  EXPECT_EQ(site.would("a"), (Names{"isolated", "restarted"}));
  ASSERT_EQ(site.heard.size(), 1U);
  EXPECT_EQ(site.heard[0].alert.severity, Severity::Critical);
  EXPECT_TRUE(says(site.heard[0], "chat is in observe mode")) << site.heard[0];
  EXPECT_TRUE(says(site.heard[0], "a would have been isolated and restarted")) << site.heard[0];
  EXPECT_TRUE(leaves_to_operator(site, site.heard[0], "a")) << site.heard[0];
  site.returns("a");
  site.live(minutes(1));
  EXPECT_EQ(site.heard.back().alert.status, AlertStatus::Resolved);
}

TEST(ObserveMode, RecordsEachRunOnceForAnIncident) {
  Site site;
  for (int fall = 0; fall < 5; ++fall) {
    site.dies("a");
    site.live(hours(1));
    site.returns("a");
    site.live(seconds(10));
  }
  EXPECT_EQ(site.state().runs.size(), 2U);
  site.live(hours(2));
  site.dies("a");
  EXPECT_EQ(site.state().runs.size(), 4U) << "this is another incident";
}

TEST(ObserveMode, RecordsNothingThatALimitForbids) {
  Site site(observing(unit_spec({"a"})));
  site.dies("a");
  EXPECT_EQ(site.held_by("a"), Names{"last_node"});
  EXPECT_EQ(site.would("a"), Names{"restarted"});
}

TEST(ObserveMode, RecordsAPlaybookWhateverItsOwnModeIs) {
  for (const Mode mode : {Mode::Enforce, Mode::Approve}) {
    PlaybookSpec heal = playbook("heal", {program()});
    heal.mode = mode;
    Site site(observing(with_playbook(heal)));
    site.dies("a");
    site.live(minutes(10));
    EXPECT_TRUE(site.performed.empty());
    EXPECT_TRUE(site.state().open.empty());
    EXPECT_EQ(site.would("a"), (Names{"isolated", "handled by the playbook heal"}));
  }
}

TEST(ObserveMode, MovesNoStandby) {
  Spec spec = observing(unit_spec({"a", "b", "s"}));
  spec.services[0].nodes.back().role = NodeRole::Standby;
  Site site(spec);
  EXPECT_EQ(site.node("s").admin, Admin::InService);
  site.sees_servers("m1", "7", {{"s", {.admin = ServerAdmin::Maint, .disabled = true}}});
  site.dies("a");
  site.live(minutes(1));
  EXPECT_TRUE(site.performed.empty());
  EXPECT_EQ(site.would("a"), (Names{"replaced by a standby", "isolated", "restarted"}));
}

TEST(ObserveMode, CarriesOutAnOperatorsOrders) {
  Site site;
  ASSERT_TRUE(site.tell(command::Isolate{"a", "ann", ""}).ok);
  site.live(minutes(1));
  site.sees("m1", "8", {{"a", ServerAdmin::Ready}});
  site.live(minutes(1));
  EXPECT_EQ(site.acted_on(kIsolate), (Names{"a", "a"})) << "also at a restarted load balancer";
  ASSERT_TRUE(site.tell(command::Restore{.node = "a", .by = "ann"}).ok);
  site.live(minutes(1));
  EXPECT_EQ(site.node("a").admin, Admin::InService);
  ASSERT_TRUE(site.tell(command::Restart{.names = {"b"}, .by = "ann"}).ok);
  site.live(Duration{0});
  site.no_request_runs();
  site.live(Duration{0});
  EXPECT_EQ(units_of(site, kRestartUnit), Names{"b.service"});
}

TEST(ObserveMode, RepeatsNothingThatWasDoneByHandAtTheLoadBalancer) {
  Site site;
  site.sees("m1", "7", {{"a", ServerAdmin::Maint}});
  ASSERT_EQ(site.node("a").admin, Admin::Isolated);
  site.sees("m1", "8", {{"a", ServerAdmin::Ready}});
  site.live(minutes(1));
  EXPECT_TRUE(site.performed.empty());
  EXPECT_EQ(site.node("a").admin, Admin::InService);
}

TEST(ObserveMode, SendsNoQuestionsOfTheComparison) {
  Spec spec = unit_spec({"a", "b", "c"});
  ProbeSpec canary = spec.services[0].probes[0];
  canary.name = "canary";
  canary.from = kCanary.from;
  canary.fault_class = kCanary.fault_class;
  spec.services[0].probes.push_back(canary);
  Site site(spec);
  for (const char* observer : {"m1", "m2", "m3"}) {
    site.says(observer, "a",
              {.question = kCanary, .grade = Verdict::Healthy, .outcome = Outcome::Pass});
  }
  ASSERT_TRUE(site.engine.watches("m1").at(0).agreement.enabled);
  site.switches_to(Mode::Observe);
  const Watch watch = site.engine.watches("m1").at(0);
  EXPECT_FALSE(watch.agreement.enabled) << "the depth check is a part of it";
  EXPECT_EQ(watch.probes.size(), 2U);
}

TEST(ObserveMode, BeginsNoDrill) {
  Spec spec = observing();
  spec.drills = {{.name = "kill-one", .service = "chat"}};
  Site site(spec);
  site.shows("m1", {});
  for (const bool last : {false, true}) {
    site.tell(command::DrillDue{"kill-one", WallTime{site.state().wall.ms + 1}, last});
  }
  const ClientAnswer answer = site.tell(command::SteerDrill{.drill = "kill-one", .by = "ann"});
  EXPECT_TRUE(answer.text.contains("chat is in observe mode")) << answer.text;
  site.live(minutes(10));
  EXPECT_TRUE(site.performed.empty());
  EXPECT_EQ(site.heard.size(), 0U);
}

TEST(ObserveMode, NeedsItsLevel) {
  const EngineStory story(story_spec({"a"}), {"m1"}, kGateObserve - 1);
  const Status status = check_level(story.engine.state(), observing());
  ASSERT_FALSE(status);
  EXPECT_TRUE(status.error().what.starts_with("`mode` of chat needs engine level 3"));
}

TEST(ObservedDiversions, KeepTheLimitsAndReachNoLoadBalancer) {
  Site site;
  site.suspects({"b"});
  EXPECT_EQ(site.events(), Names{"node.would_divert"});
  site.suspects({"a", "b"});
  EXPECT_TRUE(site.watch().diverts);
  EXPECT_TRUE(site.watch().diverted.empty());
  EXPECT_FALSE(is_diverted(site.state(), "b"));
  EXPECT_FALSE(why_not_diverted(site.state(), "b"));
  EXPECT_EQ(why_not_diverted(site.state(), "a").value_or(Hold{}).rule, Rule::DivertLimit);
}

TEST(ObservedDiversions, ShortOnesAreKeptByDayAndAlertNobody) {
  Site site;
  site.suspects_briefly("a");
  site.suspects_briefly("b");
  site.live(hours(24));
  site.suspects_briefly("c");
  site.live(hours(24 * 7));
  EXPECT_EQ(site.heard.size(), 0U);
  ASSERT_EQ(site.records().size(), 2U);
  const Incident& first = *site.records()[0];
  ASSERT_EQ(first.timeline.size(), 2U);
  EXPECT_EQ(first.timeline[0].reason,
            "a would have been diverted for 5s, from 1970-01-01T00:00:01.000Z until "
            "1970-01-01T00:00:06.000Z: requests fail there, and its peers serve them");
  EXPECT_TRUE(first.reason.contains("2 diversions; the last: b would")) << first.reason;
}

TEST(ObservedDiversions, ALongOneAlerts) {
  Site site;
  site.suspects({"a"});
  site.live(minutes(3));
  ASSERT_EQ(site.heard.size(), 1U);
  EXPECT_TRUE(says(site.heard[0], "would have been diverted for 2m")) << site.heard[0];
}

TEST(ObservedDiversions, EndWhereTheNodeWouldBeIsolated) {
  Site site;
  site.suspects({"a"});
  site.live(seconds(5));
  site.dies("a");
  site.live(hours(1));
  ASSERT_EQ(site.records().size(), 1U);
  EXPECT_TRUE(site.records()[0]->reason.contains("a would have been diverted for 5s"));
  EXPECT_TRUE(site.state().diversions.empty());
}

TEST(ObservedDiversions, DoNotSilenceTheErrorBudget) {
  Spec spec = observing();
  spec.services[0].slo.availability = "99.9%";
  Site site(spec);
  const auto counts = [&](std::uint64_t requests, std::uint64_t lost) {
    Asked asked{.source = 1, .process = 1};
    asked.requests = requests;
    asked.lost = lost;
    asked.seen = Index{site.index};
    site.tell(command::ReportDirectors{"m1", {}, {{"chat", asked}}});
  };
  counts(0, 0);
  site.live(hours(48));
  site.suspects_briefly("a");
  counts(1000, 500);
  EXPECT_TRUE(site.state().troubles.contains(
      {.trouble = Trouble::Budget, .service = "chat", .thing = "fast"}));
}

TEST(ObservedDiversions, DisplaceNoRealIncident) {
  Site site;
  site.dies("b");
  site.returns("b");
  site.live(hours(1));
  for (std::size_t i = 0; i <= kTimelineMax; ++i) site.suspects_briefly("a");
  ASSERT_EQ(site.records().size(), 2U) << "a full record is followed by another";
  for (int day = 0; day < 110; ++day) {
    site.live(hours(24));
    site.suspects_briefly("a");
  }
  EXPECT_EQ(site.records().size(), 100U);
  EXPECT_EQ(site.would("b"), (Names{"isolated", "restarted"}));
}

TEST(SwitchOfMode, EndsADiversionAndBeginsItAgain) {
  Site site(unit_spec({"a", "b", "c"}));
  site.suspects({"a"});
  ASSERT_TRUE(site.watch().diverted.contains("a"));
  site.switches_to(Mode::Observe);
  EXPECT_TRUE(site.watch().diverted.empty());
  site.switches_to(Mode::Enforce);
  EXPECT_TRUE(site.watch().diverted.contains("a"));
  EXPECT_EQ(site.records().size(), 1U);
}

TEST(SwitchOfMode, LetsAnIsolatedNodeReturn) {
  PlaybookSpec welcome = playbook("welcome", {program(), {.id = "in", .action = kRestore}});
  welcome.trigger.verdict = Trigger::Healthy;
  Spec spec = with_playbook(welcome);
  spec.services[0].builtin = BuiltIn::Isolate;
  Site site(spec);
  site.dies("a");
  site.switches_to(Mode::Observe);
  site.live(minutes(10));
  EXPECT_EQ(site.node("a").admin, Admin::Isolated);
  site.returns("a");
  site.live(minutes(1));
  EXPECT_EQ(site.node("a").admin, Admin::InService);
  EXPECT_EQ(site.acted_on(kExec), Names{});
}

TEST(SwitchOfMode, CancelsARepairUnlessItHasChangedItsNode) {
  for (const bool restarts : {false, true}) {
    Site site(unit_spec({"a", "b", "c"}));
    site.acts[restarts ? kRestartUnit : kEvidence] = TaskState::Open;
    site.dies("a");
    site.switches_to(Mode::Observe);
    const RunId repair = *site.state().open.begin();
    site.ends(restarts ? kRestartUnit : kEvidence, TaskState::Done);
    site.returns("a");
    site.live(minutes(1));
    EXPECT_EQ(site.state().runs.at(repair).state,
              restarts ? RunState::Succeeded : RunState::Cancelled);
    EXPECT_EQ(units_of(site, kRestartUnit).size(), restarts ? 1U : 0U);
    EXPECT_EQ(site.node("a").admin, Admin::InService);
  }
}

TEST(SwitchOfMode, EndsADrill) {
  Spec spec = unit_spec({"a", "b", "c"});
  spec.drills = {{.name = "kill-one", .service = "chat"}};
  Site site(spec);
  site.shows("m1", {});
  ASSERT_TRUE(site.tell(command::SteerDrill{.drill = "kill-one", .by = "ann"}).ok);
  site.live(seconds(1));
  site.switches_to(Mode::Observe);
  site.live(minutes(1));
  const Drill& drill = site.state().drills.at("kill-one").of.back();
  EXPECT_EQ(drill.state, DrillState::Stopped);
  EXPECT_EQ(drill.reason, "chat is in observe mode now");
}

TEST(SwitchOfMode, ToEnforceActsOnAStandingFault) {
  Site site;
  site.dies("a");
  site.switches_to(Mode::Enforce);
  EXPECT_EQ(site.acted_on(kIsolate), Names{"a"});
  EXPECT_EQ(units_of(site, kRestartUnit), Names{"a.service"});
}

}  // namespace fettle::core::observe_mode_test
