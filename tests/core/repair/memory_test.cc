// Stories of a group that has forgotten the records of what it did: what it may do next must not
// follow from what it still happens to remember. Its bounds are small, so that a few faults of
// other nodes push out everything that may go.
#include <gtest/gtest.h>

#include <algorithm>

#include "tests/support/engine_story.h"

namespace fettle::core {
namespace memory_test {

using std::chrono::hours;
using std::chrono::minutes;

constexpr Bounds kSmall{.runs = 5, .incidents = 3, .incident_runs = 10};

/// `a` and `b` are repaired by a program; `c` and `d` only lose their traffic.
Spec memory_spec() {
  Spec spec = story_spec({"a", "b", "c", "d"});
  for (NodeSpec& node : spec.services[0].nodes) node.host = "m2";
  PlaybookSpec heal;
  heal.name = "heal";
  heal.mode = Mode::Enforce;
  heal.trigger.reasons = {"bad_status"};
  StepSpec step{.id = "heal", .action = kExec, .timeout = minutes(1)};
  step.input["command"] = std::vector<std::string>{"/usr/local/lib/fettle/heal"};
  heal.steps = {step};
  spec.playbooks = {heal};
  return spec;
}

class Memory : public testing::Test {
 protected:
  Memory() : story(memory_spec(), {"m1", "m2", "m3"}, EngineStory::level, story_actions(), kSmall) {
    MemberFacts facts = story.engine.state().members.at("m2");
    facts.allow["exec"] = {"/usr/local/lib/fettle/*"};
    story.meets(facts);
    story.everything_is_healthy();
  }

  /// `node` falls and returns; its traffic leaves and comes back.
  void flaps(const std::string& node) {
    story.all_say(node, Verdict::Down, Outcome::Refused);
    if (is_open()) story.done("7", "ready", "maint");
    story.all_say(node, Verdict::Healthy);
    for (int i = 0; i < 20 && story.node(node).admin != Admin::InService; ++i) {
      if (is_open()) story.done("7", "maint", "ready");
      story.pass(minutes(1));
    }
    ASSERT_EQ(story.node(node).admin, Admin::InService);
    story.pass(minutes(30));
  }
  bool is_open() const { return !is_over(story.last_run().state); }
  auto programs() const { return std::ranges::count(story.performed, kExec, &Task::action); }
  bool remembers(RunId run) const { return story.engine.state().runs.contains(run); }

  EngineStory story;
};

TEST_F(Memory, AProgramInDoubtIsNotRunAgainWhenItsRunIsForgotten) {
  story.all_say("a", Verdict::Down, Outcome::BadStatus);
  story.done("7", "ready", "maint");
  ASSERT_EQ(programs(), 1) << "once its traffic has left";
  const TaskKey heal = std::ranges::find(story.performed, kExec, &Task::action)->key;
  story.tell(command::TaskFinished{heal, {TaskState::InDoubt, "its keeper died", {}}});
  for (int i = 0; i < 12; ++i) flaps("c");
  EXPECT_EQ(programs(), 1);
  EXPECT_EQ(story.held_by("a").front(), "in_doubt");
  EXPECT_TRUE(remembers(heal.run)) << "its page still tells of it";
}

TEST_F(Memory, WhatAPersonCancelledStaysCancelledWhenItsRunIsForgotten) {
  story.all_say("c", Verdict::Down, Outcome::Refused);
  const RunId run = story.last_run().id;
  story.tell(command::Cancel{.run = run, .by = "anna"});
  story.answers(TaskState::Cancelled);
  for (int i = 0; i < 12; ++i) flaps("d");
  EXPECT_FALSE(remembers(run));
  EXPECT_EQ(story.node("c").admin, Admin::InService);
  EXPECT_EQ(story.held_by("c").front(), "person");
}

TEST_F(Memory, APlaybookThatAPersonCancelledDoesNotBeginAgainWhenItsRunIsForgotten) {
  Spec spec = memory_spec();
  spec.playbooks[0].trigger = {.verdict = Trigger::Degraded};
  spec.playbooks[0].steps = {{.id = "out", .action = kIsolate}};
  story = EngineStory(spec, {"m1", "m2", "m3"}, EngineStory::level, story_actions(), kSmall);
  story.everything_is_healthy();
  story.all_say("c", Verdict::Degraded, Outcome::Slow);
  ASSERT_EQ(story.last_run().playbook, "heal");
  const RunId run = story.last_run().id;
  story.tell(command::Cancel{.run = run, .by = "anna"});
  story.answers(TaskState::Cancelled);
  for (int i = 0; i < 12; ++i) flaps("d");
  ASSERT_FALSE(remembers(run));
  EXPECT_EQ(std::ranges::count(story.acted_on(kIsolate), "c"), 1);
  EXPECT_EQ(story.held_by("c"), std::vector<std::string>{"person"});
}

TEST_F(Memory, AFaultContinuesItsIncidentThoughManyOthersHaveEndedSince) {
  story = EngineStory(memory_spec(), {"m1", "m2", "m3"}, EngineStory::level, story_actions(),
                      {.incidents = 1});
  story.everything_is_healthy();
  story.all_say("a", Verdict::Down, Outcome::Refused);
  const IncidentId first = *story.node("a").incident;
  if (is_open()) story.done("7", "ready", "maint");
  story.all_say("a", Verdict::Healthy);
  if (is_open()) story.done("7", "maint", "ready");
  ASSERT_FALSE(story.node("a").incident);
  for (const std::string node : {"b", "c", "d", "b", "c", "d"}) {
    story.all_say(node, Verdict::Degraded, Outcome::Slow);
    story.all_say(node, Verdict::Healthy);
  }
  ASSERT_GE(story.engine.state().next_incident, first.value + 3) << "more than are kept";
  story.all_say("a", Verdict::Down, Outcome::Refused);
  EXPECT_EQ(story.node("a").incident, first) << "it served for less than ten minutes";
}

TEST_F(Memory, OldIncidentsAreForgottenAtLast) {
  for (int i = 0; i < 8; ++i) flaps(i % 2 == 0 ? "c" : "d");
  story.pass(hours(1));
  EXPECT_LE(story.engine.state().incidents.size(), kSmall.incidents + 1);
  EXPECT_LE(story.engine.state().runs.size(), kSmall.runs + 1);
}

}  // namespace memory_test
}  // namespace fettle::core
