// A node on several machines: its parts share one fate. Stories of docs/dev/rules.md; they run
// against planted defects too (tests/sim/mutants).
#include "core/repair/parts.h"

#include <gtest/gtest.h>

#include "tests/support/unit_story.h"

namespace fettle::core {
namespace parts_test {

using std::chrono::minutes;
using std::chrono::seconds;

/// `a` is a tensor-parallel group on m2 and m3; the others are units of m2.
Spec group_spec() {
  Spec spec = unit_spec({"a", "b", "c"});
  NodeSpec& group = spec.services[0].nodes[0];
  group.parts = {{.host = "m2", .unit = "head.service", .gpus = {"0", "1"}},
                 {.host = "m3", .unit = "worker.service", .gpus = {}}};
  group.unit = "head.service";
  return spec;
}

EngineStory with_group(Spec spec = group_spec()) {
  EngineStory story = units_healthy(std::move(spec));
  MemberFacts facts = story.engine.state().members.at("m3");
  facts.allow["units"] = {"*.service"};
  story.meets(facts);
  return story;
}

/// What the hosts were asked, as `stop head.service@m2`.
Names asked_of(const EngineStory& story) {
  Names asked;
  for (const Task& task : story.performed) {
    if (task.action != kRestartUnit) continue;
    asked.push_back(text_option(task.input, "round") + " " + text_option(task.input, "unit") + "@" +
                    task.key.host);
  }
  return asked;
}

void dies_and_is_explained(EngineStory& story) {
  dies(story, "a");
  if (EngineStory::level >= kGateParts) story.pass(seconds(4));  // for their supervisors
  story.answers(TaskState::Done, "kept: log", {{"log", std::string("NCCL timeout\n")}});
  story.answers(TaskState::Done, "kept: log", {{"log", std::string("CUDA error\n")}});
}

TEST(Parts, AreStoppedTogetherAndStartedInOrder) {
  EngineStory story = with_group();
  dies_and_is_explained(story);
  EXPECT_EQ(units_of(story, kEvidence), (Names{"head.service", "worker.service"}));
  const auto& evidence = story.last_incident().evidence;
  EXPECT_EQ(evidence.at("log of head.service on m2"), "NCCL timeout\n");
  EXPECT_EQ(evidence.at("log of worker.service on m3"), "CUDA error\n");
  for (int i = 0; i < 6; ++i) story.answers(TaskState::Done);
  EXPECT_EQ(asked_of(story),
            (Names{"check head.service@m2", "check worker.service@m3", "stop worker.service@m3",
                   "stop head.service@m2", "start head.service@m2", "start worker.service@m3"}));
  EXPECT_FALSE(story.performed.back().input.contains("node_address"))
      << "it listens only once all of them have started";
  story.all_say("a", Verdict::Healthy);
  EXPECT_EQ(story.acted_on(kRestore), Names{"a"});
}

TEST(Parts, AreAllStartedThoughTheNodeLooksWellMeanwhile) {
  EngineStory story = with_group();
  dies_and_is_explained(story);
  for (int i = 0; i < 3; ++i) story.answers(TaskState::Done);
  story.all_say("a", Verdict::Healthy);  // its head still answers
  for (int i = 0; i < 3; ++i) story.answers(TaskState::Done);
  EXPECT_EQ(asked_of(story).back(), "start worker.service@m3");
}

TEST(Parts, OfWhichOneWasStoppedByAPersonStayAsTheyAre) {
  EngineStory story = with_group();
  dies_and_is_explained(story);
  story.answers(TaskState::Done);
  story.answers(TaskState::Refused, "somebody stopped worker.service");
  EXPECT_EQ(asked_of(story), (Names{"check head.service@m2", "check worker.service@m3"}));
  EXPECT_EQ(story.last_run().state, RunState::Failed);
}

TEST(Parts, AreNotRestartedWhileOneOfTheirHostsIsDead) {
  EngineStory story = with_group();
  story.loses("m3");
  dies(story, "a");
  EXPECT_EQ(asked_of(story), Names{});
  EXPECT_EQ(units_of(story, kEvidence), Names{});
}

TEST(Parts, AreRestartedOnceAHostIsBackThatWasLostDuringTheChecks) {
  EngineStory story = with_group();
  dies_and_is_explained(story);
  story.loses("m3");
  story.answers(TaskState::Done);
  ASSERT_EQ(asked_of(story), Names{"check head.service@m2"});
  ASSERT_EQ(story.last_run().state, RunState::Failed);
  story.pass(minutes(2));
  story.regains("m3");
  story.all_say("a", Verdict::Down, Outcome::Refused);
  if (EngineStory::level >= kGateParts) story.pass(seconds(10));
  for (int i = 0; i < 8; ++i) story.answers(TaskState::Done);
  EXPECT_EQ(asked_of(story).back(), "start worker.service@m3");
}

TEST(Parts, AreRestartedByAPersonAsOneNode) {
  EngineStory story = with_group();
  ASSERT_TRUE(story.tell(command::Restart{.names = {"a"}, .by = "anna"}).ok);
  is_done(story, kIsolate, "a");
  story.shows("m1", {{"a", ServerView{.admin = ServerAdmin::Maint, .idle = true}}});
  for (int i = 0; i < 6; ++i) story.answers(TaskState::Done);
  EXPECT_EQ(asked_of(story).front(), "check head.service@m2");
  EXPECT_EQ(asked_of(story).back(), "start worker.service@m3");
  story.pass(seconds(20));
  EXPECT_EQ(story.acted_on(kRestore), Names{"a"});
}

/// The host did the newest act on a part.
void part_is_done(EngineStory& story) {
  const auto task = std::ranges::find(story.performed.rbegin(), story.performed.rend(),
                                      kRestartUnit, &Task::action);
  story.tell(command::TaskFinished{task->key, {TaskState::Done, "", {}}});
}

/// Both parts may be restarted, and the worker has stopped.
EngineStory with_half_a_group() {
  EngineStory story = with_group();
  dies_and_is_explained(story);
  for (int i = 0; i < 3; ++i) story.answers(TaskState::Done);
  EXPECT_EQ(asked_of(story).back(), "stop head.service@m2");
  return story;
}

TEST(Parts, ThatWereStoppedAreStartedWhateverHappensMeanwhile) {
  const std::vector<Command> holds{
      command::Freeze{.length = std::chrono::hours(1), .by = "anna"},
      command::Isolate{.node = "a", .by = "anna", .reason = "", .force = true},
      command::Cancel{RunId{2}, "anna", ""},
  };
  for (const Command& hold : holds) {
    EngineStory story = with_half_a_group();
    story.tell(hold);
    for (int i = 0; i < 3; ++i) part_is_done(story);
    EXPECT_EQ(asked_of(story).back(), "start worker.service@m3") << hold.index();
  }
}

TEST(Parts, ThatWereStoppedAreStartedByTheNextLeaderToo) {
  EngineStory story = with_half_a_group();
  story.tell(command::Cancel{story.last_run().id, "anna", ""});
  part_is_done(story);
  const auto orders = story.engine.outstanding();
  ASSERT_EQ(orders.size(), 1U);
  EXPECT_TRUE(std::holds_alternative<effect::Perform>(orders.front())) << "no cancel";
}

TEST(Parts, OfANodeThatLeavesTheSpecMeanwhileEndTheRun) {
  EngineStory story = with_half_a_group();
  for (int i = 0; i < 2; ++i) part_is_done(story);
  Spec spec = story.engine.state().spec;
  std::erase_if(spec.services[0].nodes, [](const NodeSpec& node) { return node.name == "a"; });
  ASSERT_TRUE(story
                  .tell(command::ApplySpec{
                      .spec = spec, .removal = command::Removal::Abandon, .by = "test"})
                  .ok);
  part_is_done(story);
  EXPECT_TRUE(is_over(story.last_run().state));
}

TEST(Parts, OfWhichOneCannotStartAreNotRestartedForEver) {
  EngineStory story = with_half_a_group();
  if (EngineStory::level >= kGateKeepTrying) {
    Spec spec = story.engine.state().spec;
    spec.services[0].keep_trying = false;
    ASSERT_TRUE(story.tell(command::ApplySpec{.spec = spec, .by = "test"}).ok);
  }
  for (int i = 0; i < 2; ++i) part_is_done(story);
  story.answers(TaskState::Failed, "worker.service ended 3 times while it started");
  if (EngineStory::level >= kGateNoDeadEnd) {
    story.pass(minutes(15));
    for (int i = 0; i < 7; ++i) story.answers(TaskState::Done);  // evidence, checks, stops, a start
    story.answers(TaskState::Failed, "worker.service ended 3 times while it started");
    ASSERT_EQ(story.last_incident().restarts, 2U) << "it is tried once more";
  }
  const std::size_t asked = asked_of(story).size();
  for (int i = 0; i < 120; ++i) story.pass(minutes(1));
  EXPECT_EQ(asked_of(story).size(), asked);
}

TEST(Parts, ThatWereStoppedWaitForAHostThatIsAway) {
  EngineStory story = with_half_a_group();
  story.loses("m3");
  for (int i = 0; i < 2; ++i) story.answers(TaskState::Done);
  EXPECT_EQ(asked_of(story).back(), "start head.service@m2");
  story.pass(seconds(30));
  story.regains("m3");
  story.pass(kPartAgain);
  EXPECT_EQ(asked_of(story).back(), "start worker.service@m3");
}

TEST(Parts, ThatCouldNotBeStartedAreTriedAgainLater) {
  EngineStory story = with_half_a_group();
  story.loses("m3");
  for (int i = 0; i < 2; ++i) story.answers(TaskState::Done);
  for (int i = 0; i < 60; ++i) story.pass(minutes(1));
  EXPECT_TRUE(story.node("a").halted);
  const std::size_t asked = asked_of(story).size();
  story.regains("m3");
  for (int i = 0; i < 15; ++i) story.pass(minutes(1));
  ASSERT_GT(asked_of(story).size(), asked) << "though a node is restarted once in an incident";
  EXPECT_EQ(story.performed.back().input.at("again"), Option(true)) << "Fettle has stopped it";
}

TEST(Parts, OfANodeThatRecoversBeforeTheFirstStopAreLeftAlone) {
  EngineStory story = with_group();
  dies_and_is_explained(story);
  story.all_say("a", Verdict::Healthy);
  story.answers(TaskState::Done);
  EXPECT_EQ(asked_of(story).back(), "check head.service@m2");
}

TEST(Parts, ThatSystemdHasRestartedAreLeftToStart) {
  EngineStory story = with_group();
  dies_and_is_explained(story);
  for (int i = 0; i < 2; ++i) story.answers(TaskState::Done, "", {{"fresh", true}});
  EXPECT_EQ(asked_of(story).back(), "check worker.service@m3");
  EXPECT_EQ(story.last_run().steps[1].state, StepState::Succeeded);
}

TEST(Parts, AreStoppedInReverseAndStartedAgainIfThatIsTakenBack) {
  Spec spec = group_spec();
  StepSpec stop{.id = "stop", .action = kStopUnit};
  stop.compensate.action = kStartUnit;
  PlaybookSpec stops = playbook("stops", {stop, program()});
  stops.on_failure.rollback = true;
  spec.services[0].builtin = BuiltIn::Isolate;
  spec.playbooks = {stops};
  EngineStory story = with_group(std::move(spec));
  story.all_say("a", Verdict::Down, Outcome::Refused);
  is_done(story, kIsolate, "a");
  for (int i = 0; i < 2; ++i) story.answers(TaskState::Done);
  EXPECT_EQ(units_of(story, kStopUnit), (Names{"worker.service", "head.service"}));
  story.answers(TaskState::Failed, "exit code 1");
  for (int i = 0; i < 2; ++i) story.answers(TaskState::Done);
  EXPECT_EQ(units_of(story, kStartUnit), (Names{"head.service", "worker.service"}));
}

}  // namespace parts_test
}  // namespace fettle::core
