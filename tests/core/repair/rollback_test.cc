// What follows a run that fails, and one that has done all its steps: it takes back what it did,
// tells whom its playbook names, and looks whether the repair has helped. These stories run against
// planted defects too (tests/sim/mutants).
#include <gtest/gtest.h>

#include "tests/support/rule_story.h"

namespace fettle::core {
namespace rollback_test {

using std::chrono::minutes;
using std::chrono::seconds;

Names command(const std::string& word) { return {"/usr/local/lib/fettle/do", word}; }

/// A program called with this word; one that is called with `un-` and the word takes it back.
StepSpec undoable(const std::string& word) {
  StepSpec step = program();
  step.id = word;
  step.input["command"] = command(word);
  step.compensate = {.action = kExec, .input = {{"command", command("un-" + word)}}};
  return step;
}

PlaybookSpec careful(std::vector<StepSpec> steps) {
  PlaybookSpec one = playbook("careful", std::move(steps));
  one.on_failure.rollback = true;
  return one;
}

const std::string kHeal = "/usr/local/lib/fettle/heal";  // program() is called without a word

/// The words with which programs were called, the oldest first.
Names called(const EngineStory& story) {
  Names words;
  for (const Task& task : story.performed) {
    if (task.action == kExec) words.push_back(list_option(task.input, "command").back());
  }
  return words;
}

const Run& run_of(const EngineStory& story, const std::string& playbook) {
  const auto& runs = story.engine.state().runs;
  const auto run =
      std::ranges::find_if(runs, [&](const auto& one) { return one.second.playbook == playbook; });
  return run->second;
}

TEST(Rollback, TakesBackWhatSucceededTheNewestFirst) {
  StepSpec last = program();
  last.input["command"] = command("three");
  EngineStory story = healthy({"a", "b", "c"}, {careful({undoable("one"), undoable("two"), last})});
  dies(story, "a");
  story.answers(TaskState::Done);
  story.answers(TaskState::Done);
  story.answers(TaskState::Failed, "exit code 1");
  EXPECT_EQ(run_of(story, "careful").state, RunState::Running);
  story.answers(TaskState::Done);
  story.answers(TaskState::Done);
  EXPECT_EQ(called(story), (Names{"one", "two", "three", "un-two", "un-one"}));
  const auto& run = run_of(story, "careful");
  EXPECT_EQ(run.state, RunState::RolledBack);
  EXPECT_EQ(run.reason, "m2: exit code 1");
  EXPECT_EQ(run.steps.back().id, "undo:one");
  EXPECT_EQ(run.steps.back().state, StepState::Succeeded);
}

TEST(Rollback, CanBeAskedForByOneStepAlone) {
  for (const OnFailure then : {OnFailure::Rollback, OnFailure::Escalate}) {
    StepSpec last = program();
    last.on_failure = then;
    EngineStory story = healthy({"a", "b", "c"}, {playbook("some", {undoable("one"), last})});
    dies(story, "a");
    story.answers(TaskState::Done);
    story.answers(TaskState::Failed, "no");
    const bool asked = then == OnFailure::Rollback;
    EXPECT_EQ(called(story).back(), asked ? "un-one" : kHeal);
    EXPECT_EQ(is_over(run_of(story, "some").state), !asked);
  }
}

TEST(Rollback, ThatFailsInPartTakesBackTheRestAndSaysSo) {
  StepSpec last = program();
  EngineStory story = healthy({"a", "b", "c"}, {careful({undoable("one"), undoable("two"), last})});
  dies(story, "a");
  story.answers(TaskState::Done);
  story.answers(TaskState::Done);
  story.answers(TaskState::Failed, "exit code 1");
  story.answers(TaskState::Failed, "exit code 2");
  EXPECT_EQ(called(story).back(), "un-one");
  story.answers(TaskState::Done);
  EXPECT_EQ(run_of(story, "careful").state, RunState::Failed);
  EXPECT_EQ(run_of(story, "careful").reason,
            "m2: exit code 1; not everything was taken back: undo:two");
}

TEST(Rollback, LeavesASickNodeOutOfTraffic) {
  StepSpec out{.id = "out", .action = kIsolate};
  out.compensate.action = kRestore;
  EngineStory story = healthy({"a", "b", "c"}, {careful({out, program()})});
  story.all_say("a", Verdict::Down, Outcome::Refused);
  story.done("7", "ready", "maint");
  story.answers(TaskState::Failed, "exit code 1");
  EXPECT_EQ(run_of(story, "careful").state, RunState::RolledBack);
  EXPECT_EQ(story.acted_on(kRestore), Names{});
  story.all_say("a", Verdict::Healthy);
  EXPECT_EQ(story.acted_on(kRestore), Names{"a"}) << "its traffic follows by itself";
}

TEST(Rollback, FollowsARunThatTookTooLong) {
  PlaybookSpec slow = careful({undoable("one"), program()});
  slow.limits.deadline = minutes(2);
  EngineStory story = healthy({"a", "b", "c"}, {slow});
  dies(story, "a");
  story.answers(TaskState::Done);
  story.pass(minutes(2));
  story.answers(TaskState::Cancelled, "stopped");
  EXPECT_EQ(called(story).back(), "un-one");
  story.pass(minutes(5));
  EXPECT_EQ(run_of(story, "careful").state, RunState::Running) << "that has a time of its own";
  story.answers(TaskState::Done);
  EXPECT_EQ(run_of(story, "careful").state, RunState::RolledBack);
}

TEST(Rollback, DoesNotFollowAPersonsCancel) {
  EngineStory story = healthy({"a", "b", "c"}, {careful({undoable("one"), program()})});
  dies(story, "a");
  story.answers(TaskState::Done);
  story.tell(command::Cancel{run_of(story, "careful").id, "ann", ""});
  story.answers(TaskState::Cancelled, "stopped");
  EXPECT_EQ(run_of(story, "careful").state, RunState::Cancelled);
  EXPECT_EQ(called(story), (Names{"one", kHeal}));
}

TEST(Rollback, IsFollowedByAWholeNewRunIfAPersonRetries) {
  EngineStory story = healthy({"a", "b", "c"}, {careful({undoable("one"), program()})});
  dies(story, "a");
  story.answers(TaskState::Done);
  story.answers(TaskState::Failed, "no");
  story.answers(TaskState::Done);
  const RunId failed = run_of(story, "careful").id;
  ASSERT_TRUE(story.tell(command::Retry{failed, "ann", ""}).ok);
  EXPECT_EQ(called(story), (Names{"one", kHeal, "un-one", "one"}));
  EXPECT_EQ(story.last_run().steps.size(), 2U);
}

TEST(Rollback, AndItsReceiverIsToldOfIt) {
  PlaybookSpec one = careful({undoable("one"), program()});
  one.on_failure.notify = "oncall";
  EngineStory story = healthy({"a", "b", "c"}, {one});
  dies(story, "a");
  story.answers(TaskState::Done);
  story.answers(TaskState::Failed, "exit code 1");
  const auto before = story.outbox().size();
  story.answers(TaskState::Done);
  ASSERT_EQ(story.outbox().size(), before + 1);
  const std::string number = std::to_string(run_of(story, "careful").id.value);
  const Alert& notice = story.engine.state().outbox.at("test/run-" + number + "/failed/1");
  EXPECT_EQ(notice.text,
            "playbook careful failed for a and took back what it had done: m2: exit code 1. "
            "Its steps: fettle runs " +
                number);
}

/// A program, and then `a` must pass its port's probe three times.
EngineStory verifies(Duration within) {
  PlaybookSpec one = playbook("heal", {program()});
  one.verify = {.probe = "port", .count = 3, .within = within};
  EngineStory story = healthy({"a", "b", "c"}, {one});
  dies(story, "a");
  story.answers(TaskState::Done);
  return story;
}

TEST(Verify, WaitsUntilTheNodeHasPassedItsProbeForSoManyLooks) {
  EngineStory story = verifies(minutes(1));
  story.pass(seconds(10));
  EXPECT_EQ(run_of(story, "heal").state, RunState::Running) << "it is still down";
  story.all_say("a", Verdict::Healthy);
  story.pass(seconds(3));  // three looks take 1.5 s, and the last one may take 2 s
  EXPECT_EQ(run_of(story, "heal").state, RunState::Running);
  story.pass(seconds(1));
  EXPECT_EQ(run_of(story, "heal").state, RunState::Succeeded);
}

TEST(Verify, BeginsAnewAfterALookThatFails) {
  EngineStory story = verifies(minutes(1));
  story.all_say("a", Verdict::Healthy);
  story.pass(seconds(3));
  story.all_say("a", Verdict::Down, Outcome::Refused);
  story.all_say("a", Verdict::Healthy);
  story.pass(seconds(3));
  EXPECT_EQ(run_of(story, "heal").state, RunState::Running);
  story.pass(seconds(1));
  EXPECT_EQ(run_of(story, "heal").state, RunState::Succeeded);
}

TEST(Verify, FailsTheRunIfTheNodeDoesNotPassInTime) {
  EngineStory story = verifies(minutes(1));
  story.pass(minutes(1));
  EXPECT_EQ(run_of(story, "heal").state, RunState::Failed);
  EXPECT_EQ(run_of(story, "heal").reason, "a has not passed port 3 times in a row within 1m");
}

}  // namespace rollback_test
}  // namespace fettle::core
