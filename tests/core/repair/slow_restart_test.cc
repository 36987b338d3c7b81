// The one restart of a slow node (repair/slow_restart.h).
#include "core/repair/slow_restart.h"

#include <gtest/gtest.h>

#include "core/model/slow_limits.h"
#include "core/repair/start_obstacles.h"
#include "tests/support/unit_story.h"

namespace fettle::core::slow_restart_test {

using std::chrono::hours;
using std::chrono::minutes;

Spec slow_spec(const Names& nodes = {"a"}) {
  Spec spec = unit_spec(nodes);
  spec.services[0].restart_slow = true;
  return spec;
}

/// Adds the entry to that field of the member's report, or removes it.
template <typename Entries>
void report(EngineStory& story, Entries MemberReport::* field,
            const typename Entries::value_type& entry, bool holds, const char* member = "m2") {
  MemberFacts facts = story.engine.state().members.at(member);
  (facts.report.*field).erase(entry.first);
  if (holds) (facts.report.*field).insert(entry);
  story.meets(facts);
}

void asks_for_restart(EngineStory& story, const std::string& node, bool asks,
                      const char* member = "m2") {
  report(story, &MemberReport::restarts, {node, {.text = "it is slow"}}, asks, member);
}

void is_slow(EngineStory& story, bool slow = true, const std::string& node = "a") {
  report(story, &MemberReport::slow, {{"chat", node}, "it is slow"}, slow);
  asks_for_restart(story, node, slow);
}

EngineStory slow_story(const Spec& spec = slow_spec()) {
  EngineStory story = units_healthy(spec);
  is_slow(story);
  return story;
}

void restarts(EngineStory& story) {
  story.no_request_runs();
  is_done(story, kIsolate, "a");
  story.no_request_runs();
  ASSERT_EQ(story.performed.back().action, kRestartUnit);
  story.all_say("a", Verdict::Down, Outcome::Refused);
  asks_for_restart(story, "a", false);
  story.answers(TaskState::Done, "started");
  story.all_say("a", Verdict::Healthy);
  is_done(story, kRestore, "a");
}

bool warns(const EngineStory& story, const std::string& words) {
  return story.last_incident().reason.contains(words);
}

TEST(SlowRestart, ComesAtMostOnceADay) {
  EngineStory story = slow_story();
  const IncidentId warning = story.last_incident().id;
  restarts(story);
  is_slow(story, false);
  EXPECT_EQ(story.last_incident().id, warning);
  EXPECT_TRUE(story.last_incident().resolved_at);
  story.pass(hours(23));
  is_slow(story);
  EXPECT_EQ(story.engine.state().runs.size(), 1U);
  EXPECT_TRUE(warns(story, "within a day"));
  story.pass(hours(1));
  EXPECT_EQ(story.engine.state().runs.size(), 2U);
}

TEST(SlowRestart, ThatDidNotHelpIsNotRepeatedAndTheWarningStays) {
  EngineStory story = slow_story();
  const IncidentId warning = story.last_incident().id;
  restarts(story);
  is_slow(story);
  story.pass(hours(50));
  EXPECT_EQ(story.engine.state().runs.size(), 1U);
  EXPECT_EQ(story.last_incident().id, warning);
  EXPECT_TRUE(warns(story, "has had its one restart"));
}

TEST(SlowRestart, NeedsItsKeyAndTheRightToRepair) {
  Spec observed = slow_spec();
  observed.services[0].observes = true;
  Spec isolating = slow_spec();
  isolating.services[0].builtin = BuiltIn::Isolate;
  for (const Spec& spec : {unit_spec({"a"}), observed, isolating}) {
    const EngineStory story = slow_story(spec);
    EXPECT_TRUE(story.engine.state().runs.empty());
    EXPECT_TRUE(warns(story, "Fettle does not restart it"));
  }
}

TEST(SlowRestart, IsAskedForOnlyByTheNodesHost) {
  EngineStory story = units_healthy(slow_spec());
  asks_for_restart(story, "a", true, "m1");
  EXPECT_TRUE(story.engine.state().runs.empty());
}

TEST(SlowRestart, WaitsWhileTheNodeCouldNotStartAgain) {
  EngineStory story = units_healthy(slow_spec());
  report(story, &MemberReport::start_obstacles, {"a", "it is slow"}, true);
  is_slow(story);
  EXPECT_TRUE(story.engine.state().runs.empty());
  report(story, &MemberReport::start_obstacles, {"a", "it is slow"}, false);
  restarts(story);
}

TEST(SlowRestart, IsWithdrawnByARecoveryOrAFreezeAndThenDoesNotCount) {
  EngineStory story = slow_story();
  is_slow(story, false);
  EXPECT_EQ(story.last_run().state, RunState::Cancelled);
  is_slow(story);
  story.tell(command::Freeze{.length = minutes(30), .by = "ann"});
  story.no_request_runs();
  story.pass(minutes(29));
  EXPECT_TRUE(story.performed.empty());
  story.pass(minutes(1));
  restarts(story);
}

TEST(SlowRestart, ThatAnOperatorCancelledStaysCancelled) {
  EngineStory story = slow_story();
  story.tell(command::Cancel{.run = story.last_run().id, .by = "ann"});
  story.no_request_runs();
  story.pass(hours(1));
  EXPECT_TRUE(story.performed.empty());
}

TEST(SlowRestart, GoesOnAfterItsDrain) {
  EngineStory story = slow_story();
  story.pass(minutes(5));
  is_done(story, kIsolate, "a");
  story.pass(minutes(5));
  EXPECT_EQ(units_of(story, kRestartUnit), Names{"a.service"});
}

TEST(SlowRestart, ForADeadModelIsAnnouncedAndAwaitsNoneOfItsRequests) {
  EngineStory story = units_healthy(slow_spec());
  const auto outlook = [&] { return dead_model_outlook(story.engine.state(), "chat"); };
  EXPECT_EQ(outlook().text, "");
  report(story, &MemberReport::dead_models, {"a", "requests wait"}, true);
  EXPECT_TRUE(story.engine.state().runs.empty());
  EXPECT_EQ(outlook().text,
            "At a, requests wait. Fettle restarts it once if that lasts for about 2 minutes.");
  report(story, &MemberReport::restarts, {"a", {RestartCause::DeadModel, "requests wait"}}, true);
  is_done(story, kIsolate, "a");
  story.pass(std::chrono::seconds(11));
  EXPECT_EQ(story.performed.back().action, kRestartUnit);

  EngineStory off = units_healthy(unit_spec({"a"}));
  report(off, &MemberReport::dead_models, {"a", "requests wait"}, true);
  const DeadModelOutlook none = dead_model_outlook(off.engine.state(), "chat");
  EXPECT_FALSE(none.restarts);
  EXPECT_TRUE(none.text.contains("`restart_slow` is off")) << none.text;
}

TEST(SlowRestart, NeedsNoTrafficAndTakesOneNodeAtATime) {
  Spec spec = slow_spec({"a", "b"});
  spec.services[0].traffic = {};
  EngineStory story = slow_story(spec);
  is_slow(story, true, "b");
  story.all_say("a", Verdict::Down, Outcome::Refused);
  story.answers(TaskState::Done, "started");
  EXPECT_EQ(units_of(story, kRestartUnit), Names{"a.service"});
  story.all_say("a", Verdict::Healthy);
  EXPECT_EQ(units_of(story, kRestartUnit), (Names{"a.service", "b.service"}));
}

}  // namespace fettle::core::slow_restart_test
