// A warm standby takes the place of a node that fails. Stories of docs/dev/rules.md; they run
// against planted defects too (tests/sim/mutants).
#include "core/repair/standby.h"

#include <gtest/gtest.h>

#include "core/repair/maintenance.h"
#include "tests/support/unit_story.h"

namespace fettle::core {
namespace standby_test {

using std::chrono::minutes;
using std::chrono::seconds;

/// `a` and `b` serve, and `s` stands by.
EngineStory with_standby(Failback failback = Failback::Swap, Names nodes = {"a", "b", "s"}) {
  Spec spec = unit_spec(nodes);
  spec.services[0].nodes.back().role = NodeRole::Standby;
  spec.services[0].failback = failback;
  EngineStory story = units_healthy(spec, {});
  EXPECT_EQ(story.acted_on(kIsolate), Names{"s"}) << "it gets no traffic until it is needed";
  story.done("7", "ready", "maint");
  return story;
}

/// `a` has died, and `s` serves in its place.
EngineStory with_replaced_node(Failback failback, Names nodes = {"a", "b", "s"}) {
  EngineStory story = with_standby(failback, std::move(nodes));
  story.all_say("a", Verdict::Down, Outcome::Refused);
  is_done(story, kIsolate, "a");
  is_done(story, kRestore, "s");
  return story;
}

TEST(Standby, TakesThePlaceOfADeadNodeAtOnce) {
  EngineStory story = with_standby();
  story.all_say("a", Verdict::Down, Outcome::Refused);
  is_done(story, kIsolate, "a");
  is_done(story, kRestore, "s");
  EXPECT_EQ(story.node("s").role, NodeRole::Active);
  EXPECT_EQ(story.node("a").role, NodeRole::Standby) << "healed, it is the next standby";
  story.all_say("a", Verdict::Healthy);
  story.pass(minutes(10));
  EXPECT_EQ(story.acted_on(kRestore), Names{"s"});
  EXPECT_FALSE(story.node("a").incident) << "it is well, and stands by";
  EXPECT_TRUE(story.due_alerts.empty());
  story.all_say("b", Verdict::Down, Outcome::Refused);
  is_done(story, kIsolate, "b");
  EXPECT_EQ(story.acted_on(kRestore), (Names{"s", "a"}));
}

TEST(Standby, ServesBeforeASickNodeThatStillAnswersLeaves) {
  EngineStory story = with_standby();
  story.all_say("a", Verdict::Down, Outcome::BadStatus);
  EXPECT_EQ(story.acted_on(kIsolate), Names{"s"});
  EXPECT_EQ(story.held_by("a"), Names{"standby_first"});
  is_done(story, kRestore, "s");
  EXPECT_EQ(story.acted_on(kIsolate), (Names{"s", "a"}));
}

TEST(Standby, ServesWhileTheSickNodeIsRepairedOutOfTraffic) {
  Spec spec = unit_spec({"a", "b", "s"});
  spec.services[0].nodes.back().role = NodeRole::Standby;
  EngineStory story = units_healthy(spec);
  is_done(story, kIsolate, "s");
  story.all_say("a", Verdict::Down, Outcome::BadStatus);
  EXPECT_EQ(units_of(story, kEvidence), Names{}) << "it still answers something";
  is_done(story, kRestore, "s");
  is_done(story, kIsolate, "a");
  story.no_request_runs();
  EXPECT_EQ(units_of(story, kEvidence), Names{"a.service"});
}

TEST(Standby, RolesAreThoseOfTheFilesAgainOnceTheseChange) {
  EngineStory story = with_standby();
  story.all_say("a", Verdict::Down, Outcome::Refused);
  is_done(story, kIsolate, "a");
  is_done(story, kRestore, "s");
  story.all_say("a", Verdict::Healthy);
  Spec spec = story.engine.state().spec;
  spec.services[0].nodes.back().role = NodeRole::Active;
  story.tell(command::ApplySpec{.spec = spec, .by = "test"});
  EXPECT_EQ(story.acted_on(kRestore), (Names{"s", "a"})) << "all three serve now";
}

TEST(Standby, ThatAPersonPutInTrafficStaysThere) {
  EngineStory story = with_standby();
  story.sees("m1", "7",
             {{"a", ServerAdmin::Ready}, {"b", ServerAdmin::Ready}, {"s", ServerAdmin::Ready}});
  story.pass(minutes(10));
  EXPECT_EQ(story.acted_on(kIsolate), Names{"s"});
  EXPECT_EQ(story.node("s").role, NodeRole::Active);
}

TEST(Standby, ThatCannotTakeOverHoldsTheSickNodeInTrafficForAWhileOnly) {
  EngineStory story = with_standby();
  story.all_say("a", Verdict::Down, Outcome::BadStatus);
  story.pass(kTakesOverWithin);
  EXPECT_EQ(story.acted_on(kIsolate), (Names{"s", "a"}));
}

TEST(Standby, LeavesAgainIfTheServiceWantsTheNodeBack) {
  EngineStory story = with_replaced_node(Failback::Return);
  EXPECT_EQ(story.node("s").stands_for, "a");
  story.all_say("a", Verdict::Healthy);
  is_done(story, kRestore, "a");
  EXPECT_EQ(story.node("s").role, NodeRole::Standby);
  EXPECT_EQ(story.acted_on(kIsolate), (Names{"s", "a", "s"}));
}

TEST(Standby, StaysInTrafficUntilAPersonWantsTheNodeBack) {
  EngineStory story = with_replaced_node(Failback::Manual);
  story.all_say("a", Verdict::Healthy);
  story.pass(minutes(30));
  EXPECT_EQ(story.acted_on(kRestore), Names{"s"});
  EXPECT_EQ(story.held_by("a"), Names{"failback"});
  ASSERT_TRUE(story.tell(command::Restore{.node = "a", .by = "anna"}).ok);
  is_done(story, kRestore, "a");
  EXPECT_EQ(story.acted_on(kIsolate), (Names{"s", "a", "s"})) << "and stands by again";
}

/// `a` is well again, and waits for a person's word; `s` serves in its place.
EngineStory with_waiting_node() {
  EngineStory story = with_replaced_node(Failback::Manual, {"a", "b", "c", "d", "e", "s"});
  story.all_say("a", Verdict::Healthy);
  EXPECT_EQ(story.acted_on(kRestore), Names{"s"});
  return story;
}

TEST(Standby, ThatDiesGivesThePlaceBack) {
  EngineStory story = with_waiting_node();
  story.all_say("s", Verdict::Down, Outcome::Refused);
  EXPECT_EQ(story.acted_on(kRestore), (Names{"s", "a"}));
}

TEST(Standby, LeavesTheLimitsAsTheyWere) {
  EngineStory story = with_waiting_node();
  story.all_say("b", Verdict::Down, Outcome::BadStatus);
  EXPECT_EQ(story.acted_on(kIsolate).back(), "b") << "a waits, but nobody misses it";
}

TEST(Standby, KnowsThatAPersonWantsTheNodeBackThoughItIsStillSick) {
  EngineStory story = with_replaced_node(Failback::Manual);
  EXPECT_TRUE(story.tell(command::Restore{.node = "a", .by = "anna"}).ok);
  story.all_say("a", Verdict::Healthy);
  EXPECT_EQ(story.acted_on(kRestore), (Names{"s", "a"}));
}

TEST(Standby, DoesNotKeepANodeOutThatIsNeeded) {
  EngineStory story = with_replaced_node(Failback::Manual);
  story.all_say("a", Verdict::Healthy);
  story.all_say("b", Verdict::Down, Outcome::Refused);
  story.all_say("s", Verdict::Down, Outcome::Refused);
  EXPECT_EQ(story.acted_on(kRestore).back(), "a");
}

TEST(Standby, IsNotSentAfterServersThatCrashedTogether) {
  EngineStory story = with_replaced_node(Failback::Swap, {"a", "b", "c", "d", "e", "s"});
  ASSERT_EQ(story.node("s").role, NodeRole::Active);
  story.all_say("a", Verdict::Healthy);  // the next standby
  story.all_say("b", Verdict::Down, Outcome::Refused);
  is_done(story, kIsolate, "b");
  story.pass(seconds(1));
  EXPECT_EQ(story.acted_on(kRestore), (Names{"s", "a"})) << "one crash is none of it";
  EngineStory together = with_standby(Failback::Swap, {"a", "b", "c", "d", "e", "s"});
  together.all_say("s", Verdict::Degraded, Outcome::Slow);
  together.all_say("a", Verdict::Down, Outcome::Refused);
  together.pass(seconds(10));
  together.all_say("b", Verdict::Down, Outcome::Refused);
  together.all_say("s", Verdict::Healthy);
  EXPECT_EQ(together.acted_on(kRestore), Names{});
  EXPECT_EQ(together.held_by("s"), Names{"crashed_together"});
  together.all_say("a", Verdict::Healthy);
  EXPECT_EQ(together.acted_on(kRestore).front(), "s") << "b alone is down now";
}

TEST(Standby, IsNotKeptAwayByServersThatAPersonStopped) {
  EngineStory story = with_standby(Failback::Swap, {"a", "b", "c", "d", "e", "s"});
  for (const char* node : {"a", "b"}) {
    story.tell(command::Isolate{.node = node, .by = "ann", .reason = "", .force = true});
    is_done(story, kIsolate, node);
    story.all_say(node, Verdict::Down, Outcome::Refused);
  }
  story.pass(minutes(120));
  story.all_say("c", Verdict::Down, Outcome::Refused);
  EXPECT_EQ(story.acted_on(kRestore), Names{"s"});
}

TEST(Standby, ServesThoughItsOwnRepairWaitsForAPersonIfNobodyElseDoes) {
  StepSpec heal = program();
  heal.on_failure = OnFailure::Pause;
  Spec spec = unit_spec({"a", "b", "s"});
  spec.services[0].nodes.back().role = NodeRole::Standby;
  spec.services[0].max_isolated = 3;
  spec.playbooks = {playbook("heals", {heal})};
  EngineStory story = units_healthy(spec, {});
  is_done(story, kIsolate, "s");
  story.all_say("s", Verdict::Down, Outcome::Refused);
  ASSERT_EQ(story.performed.back().action, kExec);
  story.answers(TaskState::Failed, "exit code 1");
  story.all_say("s", Verdict::Healthy);
  story.all_say("a", Verdict::Down, Outcome::BadStatus);
  EXPECT_EQ(story.acted_on(kRestore), Names{}) << "b serves, and a person is asked about s";
  story.all_say("b", Verdict::Down, Outcome::BadStatus);
  EXPECT_EQ(story.acted_on(kRestore), Names{"s"});
}

TEST(Standby, ThatIsNotWarmTakesNoPlace) {
  EngineStory story = with_standby();
  story.all_say("s", Verdict::Degraded, Outcome::Slow);
  story.all_say("a", Verdict::Down, Outcome::Refused);
  EXPECT_EQ(story.acted_on(kRestore), Names{});
  story.all_say("s", Verdict::Healthy);
  EXPECT_EQ(story.acted_on(kRestore), Names{"s"});
}

TEST(Standby, ThatItsDirectorHasDisabledStandsBy) {
  Spec spec = unit_spec({"a", "b", "s"});
  spec.services[0].nodes.back().role = NodeRole::Standby;
  EngineStory story(spec);
  story.sees_servers("m1", "7", {{"s", ServerView{.admin = ServerAdmin::Maint, .disabled = true}}});
  EXPECT_EQ(story.node("s").admin, Admin::Isolated);
  EXPECT_EQ(story.node("s").owner, Owner::Fettle) << "that is no person's word against it";
  story.everything_is_healthy();
  EXPECT_EQ(story.acted_on(kIsolate), Names{});
  EXPECT_EQ(story.node("s").owner, Owner::Fettle);
}

PlaybookSpec promotes() {
  return playbook("promote", {{.id = "out", .action = kIsolate},
                              {.id = "promote", .action = kPromote, .timeout = minutes(1)}});
}

TEST(Promote, WaitsUntilAStandbyServes) {
  Spec spec = unit_spec({"a", "b", "s"});
  spec.services[0].nodes.back().role = NodeRole::Standby;
  spec.services[0].builtin = BuiltIn::Off;
  spec.playbooks = {promotes()};
  EngineStory story = units_healthy(spec, {});
  is_done(story, kIsolate, "s");
  story.all_say("a", Verdict::Down, Outcome::Refused);
  EXPECT_EQ(story.acted_on(kRestore), Names{}) << "only the playbook acts";
  is_done(story, kIsolate, "a");
  is_done(story, kRestore, "s");
  const auto& runs = story.engine.state().runs;
  const auto run =
      std::ranges::find_if(runs, [](const auto& one) { return one.second.playbook == "promote"; });
  EXPECT_EQ(run->second.state, RunState::Succeeded) << run->second.reason;
}

TEST(Promote, IsLeftOutByAConditionWhileNobodyIsWarm) {
  PlaybookSpec wants = promotes();
  wants.steps[1].when = "standby.verdict == 'healthy'";
  Spec spec = unit_spec({"a", "b", "s"});
  spec.services[0].nodes.back().role = NodeRole::Standby;
  spec.services[0].builtin = BuiltIn::Off;
  spec.playbooks = {wants};
  EngineStory story = units_healthy(spec, {});
  is_done(story, kIsolate, "s");
  story.all_say("s", Verdict::Degraded, Outcome::Slow);
  story.all_say("a", Verdict::Down, Outcome::Refused);
  is_done(story, kIsolate, "a");
  EXPECT_EQ(story.last_run().steps[1].state, StepState::Skipped);
  EXPECT_EQ(story.last_run().state, RunState::Succeeded);
}

TEST(Promote, FailsIfNobodyIsWarm) {
  EngineStory story = healthy({"a", "b", "c"}, {promotes()});
  story.all_say("a", Verdict::Down, Outcome::Refused);
  is_done(story, kIsolate, "a");
  EXPECT_EQ(story.last_run().reason, "no_standby: none of its service is warm");
  EXPECT_EQ(story.node("a").admin, Admin::Isolated) << "the isolation stands";
}

ClientAnswer switches(EngineStory& story, const std::string& node) {
  return story.tell(command::RunPlaybook{.playbook = kOperatorSwitch, .node = node, .by = "ann"});
}

/// The nodes that are in traffic.
Names serving(const EngineStory& story) {
  Names names;
  for (const auto& [name, node] : story.engine.state().nodes) {
    if (node.admin == Admin::InService) names.push_back(name);
  }
  return names;
}

/// `in` comes into traffic, and only then `out` leaves.
void changes_places(EngineStory& story, const std::string& in, const std::string& out) {
  EXPECT_EQ(story.performed.back().action, kRestore);
  is_done(story, kRestore, in);
  EXPECT_EQ(story.acted_on(kIsolate).back(), out);
  is_done(story, kIsolate, out);
}

EngineStory with_switched_node(Failback failback, Names nodes = {"a", "s"}) {
  EngineStory story = with_standby(failback, std::move(nodes));
  EXPECT_TRUE(switches(story, "a").ok);
  changes_places(story, "s", "a");
  return story;
}

TEST(Switch, LastsUntilTheNodeIsRestored) {
  if (EngineStory::level < kGateSwitch) return;
  for (const Failback failback : {Failback::Swap, Failback::Return, Failback::Manual}) {
    EngineStory story = with_switched_node(failback);
    story.pass(minutes(30));
    EXPECT_EQ(serving(story), Names{"s"});
    EXPECT_EQ(story.last_run().state, RunState::Succeeded);
    EXPECT_EQ(switches(story, "a").text, "s serves in the place of a already");
    story.tell(command::Restore{.node = "a", .by = "ann"});
    changes_places(story, "a", "s");
    EXPECT_EQ(serving(story), Names{"a"});
    EXPECT_TRUE(is_warm(story.engine.state(), "s"));
    EXPECT_TRUE(story.due_alerts.empty());
  }
}

TEST(Switch, IsUndoneByASwitchOfTheStandby) {
  if (EngineStory::level < kGateSwitch) return;
  EngineStory story = with_switched_node(Failback::Return);
  ASSERT_TRUE(switches(story, "s").ok);
  changes_places(story, "a", "s");
  EXPECT_EQ(serving(story), Names{"a"});
  EXPECT_EQ(story.node("a").stands_for + story.node("s").stands_for, "");
}

TEST(Switch, LeavesTheNodeAsAWarmStandby) {
  if (EngineStory::level < kGateSwitch) return;
  EngineStory story = with_switched_node(Failback::Swap, {"a", "b", "s"});
  story.all_say("b", Verdict::Down, Outcome::Refused);
  is_done(story, kIsolate, "b");
  is_done(story, kRestore, "a");
  story.all_say("b", Verdict::Healthy);
  story.pass(minutes(10));
  EXPECT_EQ(serving(story), (Names{"a", "s"}));
  EXPECT_EQ(story.acted_on(kIsolate), (Names{"s", "a", "b"})) << "s is still needed";
}

TEST(Switch, IsUndoneOnceARestoredNodeIsHealthy) {
  if (EngineStory::level < kGateSwitch) return;
  EngineStory story = with_switched_node(Failback::Manual);
  story.all_say("a", Verdict::Down, Outcome::Refused);
  story.tell(command::Restore{.node = "a", .by = "ann"});
  EXPECT_EQ(serving(story), Names{"s"});
  story.all_say("a", Verdict::Healthy);
  changes_places(story, "a", "s");
}

TEST(Switch, IsRefusedWithItsReason) {
  if (EngineStory::level < kGateSwitch) return;
  EngineStory story = with_standby();
  EXPECT_EQ(switches(story, "s").text, "s is a standby. Name the node that is to leave traffic");
  EXPECT_EQ(switches(story, "x").text, "no node named x");
  story.all_say("s", Verdict::Degraded, Outcome::Slow);
  EXPECT_EQ(switches(story, "a").text, "no_standby: none of its service is warm");
  story.all_say("s", Verdict::Healthy);
  story.tell(command::Freeze{.length = minutes(5), .by = "ann"});
  EXPECT_TRUE(switches(story, "a").text.starts_with("freeze: "));
  EXPECT_EQ(story.acted_on(kRestore), Names{});
}

EngineStory with_playbook(PlaybookSpec playbook) {
  Spec spec = unit_spec({"a", "b", "s"});
  spec.services[0].nodes.back().role = NodeRole::Standby;
  spec.playbooks = {std::move(playbook)};
  EngineStory story = units_healthy(spec, {});
  is_done(story, kIsolate, "s");
  return story;
}

TEST(Promote, ReplacesAHealthyNodeUntilAStepRestoresIt) {
  if (EngineStory::level < kGateSwitch) return;
  PlaybookSpec around =
      playbook("around", {{.id = "promote", .action = kPromote, .timeout = minutes(1)},
                          program(),
                          {.id = "back", .action = kRestore}});
  around.trigger.verdict = Trigger::Manual;
  EngineStory story = with_playbook(around);
  story.tell(command::RunPlaybook{.playbook = "around", .node = "a", .by = "ann"});
  is_done(story, kRestore, "s");
  is_done(story, kIsolate, "a");
  EXPECT_EQ(serving(story), (Names{"b", "s"}));
  const auto work = std::ranges::find(story.performed, kExec, &Task::action);
  ASSERT_NE(work, story.performed.end());
  story.tell(command::TaskFinished{work->key, {TaskState::Done, "", {}}});
  changes_places(story, "a", "s");
  EXPECT_EQ(serving(story), (Names{"a", "b"}));
}

TEST(Promote, WaitsForItsApproval) {
  if (EngineStory::level < kGateSwitch) return;
  PlaybookSpec asks =
      playbook("asks", {{.id = "promote", .action = kPromote, .timeout = minutes(1)}});
  asks.mode = Mode::Approve;
  asks.trigger.verdict = Trigger::Degraded;
  EngineStory story = with_playbook(asks);
  story.all_say("a", Verdict::Degraded, Outcome::Slow);
  EXPECT_EQ(story.acted_on(kRestore), Names{});
  story.tell(command::Proceed{story.last_run().id, Awaits::Approval, "ann", ""});
  changes_places(story, "s", "a");
}

TEST(Standby, ServesWhileANodeIsMaintained) {
  if (EngineStory::level < kGateSwitch) return;
  EngineStory story = with_standby(Failback::Swap, {"a", "s"});
  story.tell(command::Maintain{.node = "a", .by = "ann"});
  changes_places(story, "s", "a");
  EXPECT_EQ(story.node("a").admin, Admin::Maintenance);
  story.all_say("a", Verdict::Down, Outcome::Refused);
  story.all_say("a", Verdict::Healthy);
  story.pass(kWellFor);
  changes_places(story, "a", "s");
  EXPECT_EQ(serving(story), Names{"a"});
  EXPECT_TRUE(is_warm(story.engine.state(), "s"));
  EXPECT_TRUE(story.due_alerts.empty());
}

TEST(Standby, ThatFailsDuringAMaintenanceHandsItsPlaceOn) {
  if (EngineStory::level < kGateSwitch) return;
  for (const Failback failback : {Failback::Swap, Failback::Return}) {
    Spec spec = unit_spec({"a", "s", "t"});
    spec.services[0].nodes[1].role = spec.services[0].nodes[2].role = NodeRole::Standby;
    spec.services[0].failback = failback;
    spec.services[0].max_isolated = 2;
    EngineStory story = units_healthy(spec, {});
    is_done(story, kIsolate, "s");
    is_done(story, kIsolate, "t");
    story.tell(command::Maintain{.node = "a", .by = "ann"});
    changes_places(story, "s", "a");
    story.all_say("s", Verdict::Down, Outcome::Refused);
    changes_places(story, "t", "s");
    story.tell(command::Restore{.node = "a", .by = "ann"});
    changes_places(story, "a", "t");
    EXPECT_EQ(serving(story), Names{"a"});
  }
}

}  // namespace standby_test
}  // namespace fettle::core
