// Runs that get in each other's way, or that the world changes under: a node leaves the spec, a
// person cancels, a host is busy or lost. Stories of docs/dev/rules.md.
#include <gtest/gtest.h>

#include "core/repair/maintenance.h"
#include "core/repair/parts.h"
#include "tests/support/unit_story.h"

namespace fettle::core {
namespace entangled_test {

using std::chrono::hours;
using std::chrono::minutes;
using std::chrono::seconds;

/// One program for each node that is degraded.
PlaybookSpec heals(Mode mode = Mode::Enforce) {
  PlaybookSpec one = playbook("heals", {program()});
  one.mode = mode;
  one.trigger.verdict = Trigger::Degraded;
  one.steps[0].timeout = hours(1);
  return one;
}

/// The program runs at `a`, which answers slowly.
EngineStory with_program(PlaybookSpec one = heals()) {
  Spec spec = unit_spec({"a", "b", "c"});
  spec.playbooks = {std::move(one)};
  EngineStory story = units_healthy(spec);
  story.all_say("a", Verdict::Degraded, Outcome::Slow);
  return story;
}

std::ptrdiff_t programs(const EngineStory& story) {
  return std::ranges::count(story.performed, kExec, &Task::action);
}

ClientAnswer removes(EngineStory& story, const std::string& name) {
  Spec next = story.engine.state().spec;
  std::erase_if(next.services[0].nodes, [&](const NodeSpec& node) { return node.name == name; });
  next.playbooks.clear();
  return story.tell(
      command::ApplySpec{.spec = next, .removal = command::Removal::Prune, .by = "ann"});
}

void passes(EngineStory& story, int of_minutes) {
  for (int i = 0; i < of_minutes; ++i) story.pass(minutes(1));
}

/// `a` is out of traffic for a planned restart, and its last answers have ended.
EngineStory with_planned_restart(Names nodes = {"a"}) {
  EngineStory story = units_healthy(unit_spec({"a", "b", "c"}));
  story.tell(command::Restart{std::move(nodes), false, "ann", ""});
  is_done(story, kIsolate, "a");
  story.shows("m1", {{"a", ServerView{.idle = true}}});
  EXPECT_EQ(units_of(story, kRestartUnit), Names{"a.service"});
  return story;
}

TEST(Entangled, ANodeLeavesTheSpecWhileItsRunWaitsForAnApproval) {
  EngineStory story = with_program(heals(Mode::Approve));
  const RunId run = story.last_run().id;
  ASSERT_EQ(story.last_run().awaits, Awaits::Approval);
  removes(story, "a");
  EXPECT_EQ(story.engine.state().runs.at(run).state, RunState::Cancelled);
  story.pass(minutes(1));
}

TEST(Entangled, AHelperLeavesTheSpecWhileARunIsPausedThere) {
  PlaybookSpec one = heals();
  one.steps[0].node = "b";
  one.steps[0].on_failure = OnFailure::Pause;
  EngineStory story = with_program(one);
  story.answers(TaskState::Failed, "exit code 1");
  const RunId run = story.last_run().id;
  ASSERT_EQ(story.last_run().awaits, Awaits::Resume);
  EXPECT_TRUE(removes(story, "b").ok);
  story.tell(command::Proceed{run, Awaits::Resume, "ann", ""});
  EXPECT_TRUE(is_over(story.engine.state().runs.at(run).state));
}

TEST(Entangled, AHealthyHelperIsNoReasonToForgetARunThatAwaitsApproval) {
  PlaybookSpec one = heals(Mode::Approve);
  one.steps[0].node = "b";
  EngineStory story = with_program(one);
  const RunId run = story.last_run().id;
  passes(story, 5);
  EXPECT_EQ(story.last_run().id, run);
  story.tell(command::Proceed{run, Awaits::Approval, "ann", ""});
  EXPECT_EQ(programs(story), 1);
}

TEST(Entangled, ARestartThatAPersonCancelsEndsFirst) {
  EngineStory story = with_planned_restart();
  story.tell(command::Cancel{story.last_run().id, "ann", ""});
  EXPECT_TRUE(story.effects_of<effect::Cancel>().empty());
  for (const Effect& effect : story.engine.outstanding()) {
    EXPECT_FALSE(std::holds_alternative<effect::Cancel>(effect)) << "nor a second later";
  }
  story.answers(TaskState::Done, "restarted");
  EXPECT_EQ(story.acted_on(kRestore), Names{}) << "nobody has looked at it since";
  story.pass(kWellFor);
  EXPECT_EQ(story.acted_on(kRestore), Names{"a"});
}

TEST(Entangled, ARunThatAPersonCancelsTakesNothingBack) {
  PlaybookSpec one = heals();
  one.steps.push_back(program());
  one.steps[1].id = "second";
  one.steps[0].compensate = {.action = kExec, .input = one.steps[0].input};
  one.on_failure.rollback = true;
  one.limits.deadline = minutes(10);
  EngineStory story = with_program(one);
  story.answers(TaskState::Done);
  const RunId run = story.last_run().id;
  story.pass(minutes(9));
  story.tell(command::Cancel{run, "ann", ""});
  story.pass(minutes(5));
  story.answers(TaskState::Cancelled);
  EXPECT_EQ(story.engine.state().runs.at(run).state, RunState::Cancelled);
  EXPECT_EQ(programs(story), 2);
}

TEST(Entangled, PlannedWorkThatWaitsHoldsUpNoRepair) {
  EngineStory story = units_healthy(unit_spec({"a"}));
  ASSERT_TRUE(story.tell(command::Restart{{"a"}, false, "ann", ""}).ok);
  // A restart in place waits for an idle moment, but only for `drain_timeout`.
  story.pass(std::chrono::seconds(EngineStory::level < kGateRestartInPlace ? 600 : 10));
  ASSERT_EQ(story.acted_on(kIsolate), Names{}) << "it is the last node";
  story.requests_fail("a");
  story.all_say("a", Verdict::Down, Outcome::Refused);
  story.answers(TaskState::Done, "kept");
  EXPECT_EQ(units_of(story, kRestartUnit), Names{"a.service"});
}

TEST(Entangled, PlannedWorkWaitsForOthersAtEachOfItsNodes) {
  Spec spec = unit_spec({"a", "b", "c"});
  spec.playbooks = {heals()};
  EngineStory story = units_healthy(spec);
  story.all_say("b", Verdict::Degraded, Outcome::Slow);
  const Task heal = story.performed.back();
  ASSERT_EQ(heal.action, kExec);
  story.tell(command::Restart{{"a", "b"}, false, "ann", ""});
  const RunId run = story.last_run().id;
  is_done(story, kIsolate, "a");
  story.shows("m1", {{"a", ServerView{.idle = true}}});
  story.all_say("a", Verdict::Down, Outcome::Refused);
  story.answers(TaskState::Done, "restarted");
  story.all_say("a", Verdict::Healthy);
  is_done(story, kRestore, "a");
  passes(story, 20);
  ASSERT_FALSE(is_over(story.engine.state().runs.at(run).state))
      << story.engine.state().runs.at(run).reason;
  story.tell(command::TaskFinished{heal.key, {TaskState::Done, "", {}}});
  EXPECT_EQ(story.acted_on(kIsolate), (Names{"a", "b"}));
}

TEST(Entangled, ARenameEndsPlannedWorkWithoutKeepingTheNodeOut) {
  for (const bool restart : {true, false}) {
    EngineStory story = units_healthy(unit_spec({"a", "b", "c"}));
    if (restart) {
      story.tell(command::Restart{{"a"}, false, "ann", ""});
    } else {
      story.tell(command::Maintain{.node = "a", .length = hours(1), .by = "ann"});
    }
    is_done(story, kIsolate, "a");
    Spec next = story.engine.state().spec;
    next.services[0].nodes[0].name = "a2";
    story.tell(command::ApplySpec{.spec = next, .removal = command::Removal::Prune, .by = "ann"});
    story.all_say("a2", Verdict::Healthy);
    passes(story, 65);
    EXPECT_FALSE(story.acted_on(kRestore).empty()) << "somebody gives it back";
  }
}

TEST(Entangled, ABusyHostIsAskedAgain) {
  EngineStory story = units_healthy(unit_spec({"a", "b", "c"}));
  dies(story, "a");
  story.answers(TaskState::Done, "kept");
  ASSERT_EQ(units_of(story, kRestartUnit).size(), 1U);
  const TaskResult busy = not_now("this host is too busy");
  story.answers(busy.state, busy.text, busy.output);
  passes(story, 10);
  story.answers(TaskState::Done, "kept");
  EXPECT_EQ(units_of(story, kRestartUnit).size(), 2U) << "the first was not even begun";
}

TEST(Entangled, PartsOfANodeAreStartedOnceTheirHostHasTime) {
  Spec spec = unit_spec({"a", "b", "c"});
  spec.services[0].nodes[0].parts = {{.host = "m2", .unit = "head.service", .gpus = {}},
                                     {.host = "m2", .unit = "worker.service", .gpus = {}}};
  spec.services[0].nodes[0].unit = "head.service";
  EngineStory story = units_healthy(spec);
  dies(story, "a");
  if (EngineStory::level >= kGateParts)
    story.pass(std::chrono::seconds(4));  // for their supervisors
  for (int i = 0; i < 2; ++i) story.answers(TaskState::Done, "kept");
  for (int i = 0; i < 4; ++i) story.answers(TaskState::Done);
  ASSERT_EQ(text_option(story.performed.back().input, "round"), "start");
  const std::size_t asked = story.performed.size();
  const TaskResult busy = not_now("this host is too busy");
  story.answers(busy.state, busy.text, busy.output);
  story.pass(minutes(1));
  EXPECT_GT(story.performed.size(), asked);
  EXPECT_EQ(text_option(story.performed.back().input, "round"), "start");
}

TEST(Entangled, ACancelledRunOnALostHostKeepsNoDeadNodeInTraffic) {
  EngineStory story = with_program();
  story.loses("m2");
  story.tell(command::Cancel{story.last_run().id, "ann", ""});
  story.requests_fail("a");
  story.all_say("a", Verdict::Down, Outcome::Refused);
  EXPECT_EQ(story.acted_on(kIsolate), Names{"a"});
}

TEST(Entangled, APersonsIsolationWaitsForNoLostHost) {
  EngineStory story = with_program();
  story.loses("m2");
  ASSERT_TRUE(story.tell(command::Isolate{"a", "ann", "it is slow"}).ok);
  EXPECT_EQ(story.acted_on(kIsolate), Names{"a"});
}

/// Five hundred runs and more have ended since.
void is_long_ago(EngineStory& story) {
  for (int i = 0; i < 260; ++i) {
    story.tell(command::Isolate{.node = "c", .by = "x", .reason = "", .force = true});
    is_done(story, kIsolate, "c");
    story.tell(command::Restore{"c", "x", ""});
    is_done(story, kRestore, "c");
  }
  story.pass(minutes(1));
}

TEST(Entangled, WhatMayHaveBeenDoneIsNotForgottenWhileItsIncidentIsOpen) {
  for (const TaskState end : {TaskState::InDoubt, TaskState::Cancelled}) {
    EngineStory story = healthy({"a", "b", "c", "d"}, {playbook("heal", {program()})});
    dies(story, "a");
    ASSERT_EQ(programs(story), 1);
    if (end == TaskState::Cancelled) story.tell(command::Cancel{story.last_run().id, "ann", ""});
    story.answers(end);
    is_long_ago(story);
    EXPECT_EQ(programs(story), 1);
  }
}

TEST(Entangled, AnApprovedRunWaitsForTheNewerOneThatIsAtTheNode) {
  PlaybookSpec restarts =
      playbook("restarts", {{.id = "restart", .action = kRestartUnit, .timeout = minutes(10)}});
  Spec spec = unit_spec({"a", "b", "c"});
  spec.playbooks = {heals(Mode::Approve), restarts};
  EngineStory story = units_healthy(spec);
  story.all_say("a", Verdict::Degraded, Outcome::Slow);
  const RunId old = story.last_run().id;
  story.all_say("a", Verdict::Down, Outcome::Refused);
  is_done(story, kIsolate, "a");
  ASSERT_EQ(units_of(story, kRestartUnit), Names{"a.service"});
  const Task restart = story.performed.back();
  story.tell(command::Proceed{old, Awaits::Approval, "ann", ""});
  EXPECT_EQ(programs(story), 0) << "its unit is being restarted";
  story.tell(command::TaskFinished{restart.key, {TaskState::Done, "restarted", {}}});
  EXPECT_EQ(programs(story), 1);
}

TEST(Entangled, ADirectorThatCannotBeAskedMayStillSendRequests) {
  Spec spec = unit_spec({"a", "b", "c"});
  spec.services[0].traffic.hosts = {"m1", "m3"};
  EngineStory story = units_healthy(spec);
  story.loses("m3");
  story.tell(command::Restart{{"a"}, false, "ann", ""});
  is_done(story, kIsolate, "a");
  story.shows("m1", {{"a", ServerView{.idle = true}}});
  story.pass(seconds(10));
  EXPECT_EQ(units_of(story, kRestartUnit), Names{});
  passes(story, 15);
  EXPECT_EQ(story.last_run().awaits, Awaits::Resume) << "a person is asked";
}

TEST(Entangled, APausedRunIsNoNodeOutOfTraffic) {
  PlaybookSpec one =
      playbook("moves", {{.id = "out", .action = kIsolate, .on_failure = OnFailure::Pause}});
  one.trigger.verdict = Trigger::Degraded;
  one.trigger.reasons = {"slow"};
  EngineStory story = healthy({"a", "b", "c", "d"}, {one});
  story.all_say("a", Verdict::Degraded, Outcome::Slow);
  story.answers(TaskState::Failed, "no such server");
  ASSERT_EQ(story.last_run().awaits, Awaits::Resume);
  story.all_say("a", Verdict::Healthy);
  story.all_say("b", Verdict::Down, Outcome::BadStatus);
  EXPECT_EQ(story.acted_on(kIsolate), (Names{"a", "b"}));
}

TEST(Entangled, ANodeIsAddedWhileAStandbyServes) {
  Spec spec = unit_spec({"a", "b", "c", "s"});
  spec.services[0].nodes.back().role = NodeRole::Standby;
  spec.services[0].max_isolated = 2;
  EngineStory story = units_healthy(spec, {});
  is_done(story, kIsolate, "s");
  story.all_say("a", Verdict::Down, Outcome::Refused);
  is_done(story, kIsolate, "a");
  is_done(story, kRestore, "s");
  NodeSpec more = spec.services[0].nodes[1];
  more.name = more.server = "d";
  more.address.host = "10.0.0.99";
  Spec next = story.engine.state().spec;
  next.services[0].nodes.push_back(more);
  story.tell(command::ApplySpec{.spec = next, .by = "ann"});
  story.pass(seconds(5));
  EXPECT_EQ(story.acted_on(kIsolate), (Names{"s", "a"})) << "s is needed in the place of a";
}

}  // namespace entangled_test
}  // namespace fettle::core
