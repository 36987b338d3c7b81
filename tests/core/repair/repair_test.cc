// The built-in restart: which dead node is restarted by itself, when, and how often. Stories of
// docs/dev/rules.md; they run against planted defects too (tests/sim/mutants).
#include <gtest/gtest.h>

#include "tests/support/unit_story.h"

namespace fettle::core {
namespace repair_test {

using std::chrono::minutes;
using std::chrono::seconds;

/// `node` died and is out of traffic, and what explains it is kept.
void dies_and_is_explained(EngineStory& story, const std::string& node) {
  dies(story, node);
  ASSERT_EQ(units_of(story, kEvidence), Names{node + ".service"});
  story.answers(TaskState::Done, "kept: log", {{"log", std::string("CUDA error: device lost\n")}});
}

TEST(Repair, ADeadNodeLeavesTrafficIsExplainedAndRestarted) {
  EngineStory story = units_healthy(unit_spec({"a", "b", "c"}));
  dies_and_is_explained(story, "a");
  EXPECT_EQ(story.last_incident().evidence.at("log"), "CUDA error: device lost\n");
  ASSERT_EQ(units_of(story, kRestartUnit), Names{"a.service"});
  const Task& task = story.performed.back();
  EXPECT_EQ(task.key.host, "m2");
  EXPECT_EQ(text_option(task.input, "node_address"), "10.0.0.11:8000");
  EXPECT_EQ(task.input.at("by_person"), Option(false));
  story.pass(seconds(40));
  story.answers(TaskState::Done, "a.service started within 40 s");
  story.all_say("a", Verdict::Healthy);
  EXPECT_EQ(story.acted_on(kRestore), Names{"a"}) << "and gets its traffic back";
}

/// A group whose level still has one restart for an incident. RestartPolicy.* has the later rule.
EngineStory with_one_restart() {
  const std::uint32_t level = EngineStory::level;
  EngineStory::level = std::min(level, kGateNoDeadEnd - 1);
  EngineStory story = units_healthy(unit_spec({"a", "b", "c"}));
  EngineStory::level = level;
  return story;
}

TEST(Repair, IsTriedOnceForAFaultAndItsRelapses) {
  EngineStory story = with_one_restart();
  dies_and_is_explained(story, "a");
  story.answers(TaskState::Done);
  story.pass(seconds(1));
  story.all_say("a", Verdict::Healthy);
  is_done(story, kRestore, "a");
  story.pass(minutes(1));
  story.all_say("a", Verdict::Down, Outcome::Refused);
  is_done(story, kIsolate, "a");
  for (int i = 0; i < 60; ++i) story.pass(minutes(1));
  EXPECT_EQ(units_of(story, kRestartUnit), Names{"a.service"});
  story.all_say("a", Verdict::Healthy);
  story.pass(minutes(1));
  is_done(story, kRestore, "a");
  ASSERT_EQ(story.node("a").admin, Admin::InService);
  story.pass(std::chrono::hours(3));
  story.all_say("a", Verdict::Down, Outcome::Refused);
  is_done(story, kIsolate, "a");
  EXPECT_EQ(units_of(story, kEvidence).size(), 2U) << "another fault, hours later";
}

TEST(Repair, IsNotUsedUpByAnOperatorsStop) {
  EngineStory story = units_healthy(unit_spec({"a", "b", "c"}));
  dies_and_is_explained(story, "a");
  story.answers(TaskState::Refused, "somebody stopped a.service");
  story.pass(minutes(1));
  ASSERT_EQ(units_of(story, kEvidence).size(), 1U) << "it stays stopped";
  story.all_say("a", Verdict::Healthy);
  is_done(story, kRestore, "a");
  story.pass(minutes(1));
  story.all_say("a", Verdict::Down, Outcome::Refused);
  is_done(story, kIsolate, "a");
  EXPECT_EQ(units_of(story, kEvidence).size(), 2U);
}

/// `a` fails, and Fettle's restart finds that somebody has deployed it anew.
EngineStory redeployed() {
  EngineStory story = with_one_restart();
  dies_and_is_explained(story, "a");
  story.answers(TaskState::Done, "a.service was running again already", {{"fresh", true}});
  story.pass(seconds(1));
  return story;
}

TEST(Repair, IsNotUsedUpByARedeploy) {
  for (const bool restored : {true, false}) {
    EngineStory story = redeployed();
    for (const std::size_t restarts : {2U, 2U}) {  // the second one did something
      story.all_say("a", Verdict::Healthy);
      story.pass(seconds(restored ? 60 : 1));
      if (restored) is_done(story, kRestore, "a");
      story.all_say("a", Verdict::Down, Outcome::Refused);
      if (!restored) is_done(story, kRestore, "a");
      is_done(story, kIsolate, "a");
      ASSERT_EQ(units_of(story, kEvidence).size(), restarts) << restored;
      if (story.performed.back().action != kEvidence) continue;
      story.answers(TaskState::Done, "kept");
      story.answers(TaskState::Done, "started");
      story.pass(seconds(1));
    }
    EXPECT_EQ(units_of(story, kRestartUnit).size(), 2U) << restored;
  }
}

TEST(Repair, ThatDidNothingIsNotRepeatedForTheSameFault) {
  EngineStory story = redeployed();
  for (int i = 0; i < 120; ++i) story.pass(minutes(1));
  EXPECT_EQ(units_of(story, kEvidence).size(), 1U);
}

TEST(Repair, OfANodeThatRecoveredMeanwhileIsLeftOut) {
  EngineStory story = units_healthy(unit_spec({"a", "b", "c"}));
  dies(story, "a");
  const Task evidence = story.performed.back();
  story.all_say("a", Verdict::Healthy);
  story.tell(command::TaskFinished{evidence.key, {TaskState::Done, "kept", {}}});
  EXPECT_EQ(units_of(story, kRestartUnit), Names{});
  EXPECT_EQ(story.acted_on(kRestore), Names{"a"});
}

TEST(Repair, OfTheLastNodeIsDoneWhereItIs) {
  EngineStory story = units_healthy(unit_spec({"a"}));
  story.no_request_runs();
  story.all_say("a", Verdict::Down, Outcome::Timeout);
  EXPECT_EQ(story.acted_on(kIsolate), Names{});
  story.answers(TaskState::Done);
  EXPECT_EQ(units_of(story, kRestartUnit), Names{"a.service"});
  story.pass(seconds(10));
  EXPECT_EQ(story.acted_on(kIsolate), Names{}) << "users return with its first answer";
}

TEST(Repair, LeavesAloneWhatARestartDoesNotMend) {
  EngineStory story = units_healthy(unit_spec({"a", "b", "c"}));
  story.all_say("a", Verdict::Down, Outcome::WrongModel);
  story.done("7", "ready", "maint");
  EXPECT_EQ(units_of(story, kEvidence), Names{}) << "it would serve the wrong model again";
}

TEST(Repair, LeavesAloneWhatWasNeverWell) {
  EngineStory story = units_healthy(unit_spec({"a", "b", "c"}));
  Spec spec = story.engine.state().spec;
  spec.services[0].nodes[0].address.port = 9999;
  story.tell(command::ApplySpec{.spec = spec, .by = "test"});
  story.all_say("a", Verdict::Down, Outcome::Refused);
  for (int i = 0; i < 30; ++i) story.pass(minutes(1));
  EXPECT_EQ(units_of(story, kEvidence), Names{}) << "the new address may be wrong";
}

TEST(Repair, NeedsAUnitThatItsHostAllows) {
  EngineStory story = units_healthy(unit_spec({"a", "b", "c"}), {"other.service"});
  dies(story, "a");
  EXPECT_EQ(units_of(story, kEvidence), Names{});
  Spec spec = unit_spec({"a", "b", "c"});
  spec.services[0].builtin = BuiltIn::Isolate;
  EngineStory isolates = units_healthy(spec);
  dies(isolates, "a");
  EXPECT_EQ(units_of(isolates, kEvidence), Names{}) << "the service does not want it";
}

TEST(Repair, WaitsForItsHostToReturn) {
  EngineStory story = units_healthy(unit_spec({"a", "b", "c"}));
  story.loses("m2");
  story.all_say("a", Verdict::Down, Outcome::Refused);
  story.done("7", "ready", "maint");
  EXPECT_EQ(units_of(story, kEvidence), Names{});
  story.regains("m2");
  story.all_say("a", Verdict::Down, Outcome::Refused);
  EXPECT_EQ(units_of(story, kEvidence), Names{"a.service"});
}

TEST(Repair, GivesWayToAPlaybookOfTheFiles) {
  Spec spec = unit_spec({"a", "b", "c"});
  spec.playbooks = {playbook("mine", {program()})};
  EngineStory story = units_healthy(spec);
  dies(story, "a");
  EXPECT_EQ(units_of(story, kEvidence), Names{});
  EXPECT_EQ(story.performed.back().action, kExec);
}

/// `a` dies, and the only playbook for that, which may be tried once, ends so.
EngineStory after_the_only_try(StepSpec step, TaskState end) {
  Spec spec = unit_spec({"a", "b", "c"});
  spec.playbooks = {playbook("mine", {std::move(step)})};
  spec.playbooks[0].limits.max_attempts = 1;
  EngineStory story = units_healthy(spec);
  dies(story, "a");
  story.answers(end, "no");
  story.pass(minutes(1));
  return story;
}

TEST(Repair, FollowsOncePlaybooksHaveUsedUpTheirTries) {
  EngineStory failed = after_the_only_try(program(), TaskState::Failed);
  EXPECT_EQ(units_of(failed, kEvidence), Names{"a.service"}) << "else nobody would mend it";
  EngineStory done = after_the_only_try(program(), TaskState::Done);
  EXPECT_EQ(units_of(done, kEvidence), Names{"a.service"}) << "it is still down";
}

TEST(Repair, DoesNotFollowAPlaybookThatRestartedTheNode) {
  EngineStory story =
      after_the_only_try({.id = "restart", .action = kRestartUnit}, TaskState::Done);
  EXPECT_EQ(units_of(story, kRestartUnit), Names{"a.service"}) << "once: it did not help";
  EXPECT_EQ(units_of(story, kEvidence), Names{});
}

TEST(Repair, OfAPlaybookStartsAgainWhatItStoppedItself) {
  Spec spec = unit_spec({"a", "b", "c"});
  const StepSpec start{.id = "start", .action = kStartUnit};
  spec.playbooks = {playbook("mine", {start, {.id = "stop", .action = kStopUnit}, start})};
  spec.playbooks[0].steps[2].id = "again";
  EngineStory story = units_healthy(spec);
  dies(story, "a");
  ASSERT_EQ(story.performed.back().action, kStartUnit);
  EXPECT_EQ(story.performed.back().input.at("again"), Option(false));
  story.answers(TaskState::Done);
  ASSERT_EQ(story.performed.back().action, kStopUnit);
  story.answers(TaskState::Done);
  ASSERT_EQ(story.performed.back().action, kStartUnit);
  EXPECT_EQ(story.performed.back().input.at("again"), Option(true))
      << "else it looks as if a person had stopped it";
}

TEST(Repair, StopsWhileMostOfTheServiceFails) {
  EngineStory story = units_healthy(unit_spec({"a", "b", "c"}));
  dies_and_is_explained(story, "a");
  story.answers(TaskState::Failed, "no");
  story.all_say("b", Verdict::Down, Outcome::Refused);
  EXPECT_TRUE(story.engine.state().panics.at("chat").on);
  EXPECT_EQ(units_of(story, kEvidence), Names{"a.service"}) << "what they share comes first";
}

/// A playbook takes nodes with this verdict out of traffic, and restarts them.
EngineStory restarts(Trigger verdict) {
  Spec spec = unit_spec({"a", "b", "c"});
  spec.playbooks = {
      playbook("restart", {{.id = "out", .action = kIsolate, .on_failure = OnFailure::Continue},
                           {.id = "heal", .action = kRestartUnit, .timeout = minutes(10)}})};
  spec.playbooks[0].trigger.verdict = verdict;
  return units_healthy(spec);
}

TEST(Repair, TakesADeadNodeOutWithoutTheDelayThatItsPlaybookNames) {
  StepSpec out{.id = "out", .action = kIsolate, .timeout = seconds(5)};
  out.retry = {.count = 3, .delay = minutes(10)};
  EngineStory story = healthy({"a", "b", "c"}, {playbook("slow", {out})});
  story.all_say("a", Verdict::Down, Outcome::Refused);
  story.answers(TaskState::Failed, "no such socket");
  ASSERT_EQ(story.acted_on(kIsolate), Names{"a"});
  story.pass(seconds(1));
  EXPECT_EQ(story.acted_on(kIsolate), (Names{"a", "a"}));
}

TEST(LastAnswers, OfASlowNodeEndBeforeAPlaybookRestartsIt) {
  EngineStory story = restarts(Trigger::Degraded);
  story.all_say("a", Verdict::Degraded, Outcome::Slow);
  story.done("7", "ready", "maint");
  story.shows("m1", {{"a", ServerView{.idle = false}}});
  story.pass(minutes(5));
  EXPECT_EQ(units_of(story, kRestartUnit), Names{});
  EXPECT_EQ(story.last_run().steps[1].reason,
            "last_answers: the last responses of a have not ended yet");
  story.shows("m1", {{"a", ServerView{.idle = true}}});
  EXPECT_EQ(units_of(story, kRestartUnit), Names{"a.service"});
}

TEST(LastAnswers, OfASlowNodeThatCannotLeaveTrafficAreNotCutOff) {
  EngineStory story = restarts(Trigger::Degraded);
  story.all_say("a", Verdict::Degraded, Outcome::Slow);
  story.answers(TaskState::Failed, "HAProxy has no server a");
  story.pass(minutes(10));
  EXPECT_EQ(units_of(story, kRestartUnit), Names{});
  EXPECT_EQ(story.last_run().reason,
            "last_answers: a is in traffic: its responses would be cut off");
}

TEST(LastAnswers, OfADeadNodeAreNotAwaited) {
  EngineStory story = restarts(Trigger::Down);
  dies(story, "a");
  EXPECT_EQ(units_of(story, kRestartUnit), Names{"a.service"});
}

TEST(LastAnswers, OfANodeWithTheSameUnitHoldTheRestartOfADeadOne) {
  Spec spec = unit_spec({"a", "b", "c", "d", "e"});
  spec.services[0].max_isolated = 2;
  spec.services[0].nodes[1].unit = "a.service";  // copied, and not changed
  EngineStory story = units_healthy(spec);
  dies(story, "a");
  for (int i = 0; i < 60; ++i) story.pass(minutes(1));
  EXPECT_EQ(units_of(story, kRestartUnit), Names{}) << "b answers its users";
  EXPECT_EQ(story.held_by("a"), Names{"last_answers"});
  EXPECT_FALSE(story.due_alerts.empty()) << "people are told that a is down";
  dies(story, "b");
  story.answers(TaskState::Done);
  EXPECT_EQ(units_of(story, kRestartUnit), Names{"a.service"});
}

TEST(Panic, HoldsBackNoPlaybookThatOnlyExplainsOrTells) {
  Spec spec = unit_spec({"a", "b", "c"});
  spec.playbooks = {playbook("explain", {{.id = "keep", .action = kEvidence}})};
  EngineStory story = units_healthy(spec);
  dies(story, "a");
  story.all_say("b", Verdict::Down, Outcome::Refused);
  ASSERT_TRUE(story.engine.state().panics.at("chat").on);
  EXPECT_EQ(units_of(story, kEvidence), (Names{"a.service", "b.service"}));
}

}  // namespace repair_test
}  // namespace fettle::core
