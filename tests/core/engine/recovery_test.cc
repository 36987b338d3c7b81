// Stories of a group that is recovered from yesterday's copy: it does not repeat yesterday.
#include "core/engine/recovery.h"

#include <gtest/gtest.h>

#include "core/health/history.h"
#include "core/health/troubles.h"
#include "core/planned/drills.h"
#include "core/state/planned_facts.h"
#include "tests/support/rollout_story.h"
#include "tests/support/told_story.h"

namespace fettle::core {
namespace {

using std::chrono::hours;
using std::chrono::minutes;

void recovers(EngineStory& story, std::uint64_t generation_seen = 0) {
  const Survival said{.survivor = "m1",
                      .generation_seen = generation_seen,
                      .from_copy = true,
                      .wall = {story.engine.state().wall.ms + to_ms(hours(24))}};
  const MemberFacts m2 = story.engine.state().members.at("m2");
  story.index = story.engine.keep_only(Index{story.index}, said).value;
  story.performed.clear();
  story.meets({.name = "m1", .incarnation = "i-m1"});
  story.engine.configure(Index{++story.index}, {"m1", "m2"});
  story.meets(m2);
}

TEST(FromACopy, ASurvivorCountsAsOneUnlessItWasTheOnlyVoter) {
  EngineStory three = healthy({"a", "b", "c"});
  EXPECT_TRUE(may_be_behind(three.engine.state(), "m1"));
  EngineStory one(story_spec({"a"}), {"m1"});
  EXPECT_FALSE(may_be_behind(one.engine.state(), "m1"));
}

TEST(FromACopy, NoProgramRunsAgainAndTheNodeReturnsOnceItIsHealthy) {
  EngineStory story = healthy({"a", "b", "c"}, {playbook("heal", {program()})});
  story.all_say("a", Verdict::Down, Outcome::Refused);
  is_done(story, kIsolate, "a");
  ASSERT_EQ(story.acted_on(kExec).size(), 1U);
  recovers(story);
  EXPECT_TRUE(story.engine.outstanding().empty());
  story.all_say("a", Verdict::Down, Outcome::Refused);
  EXPECT_TRUE(story.performed.empty());
  EXPECT_EQ(story.held_by("a"), Names{"in_doubt"});
  story.everything_is_healthy();
  EXPECT_EQ(story.acted_on(kRestore), Names{"a"});
}

TEST(FromACopy, ADeadNodeLeavesAfterANewLookOnly) {
  EngineStory story = healthy({"a", "b", "c"});
  story.all_say("a", Verdict::Down, Outcome::Refused);
  recovers(story);
  EXPECT_TRUE(story.engine.outstanding().empty());
  story.all_say("a", Verdict::Down, Outcome::Refused);
  EXPECT_EQ(story.acted_on(kIsolate), Names{"a"});
}

TEST(FromACopy, AnIsolationThatOnlyOneDirectorHadDoneIsNotOverlooked) {
  Spec spec = story_spec({"a", "b", "c"});
  spec.services[0].traffic.hosts = {"m1", "m2"};
  EngineStory story(spec);
  story.everything_is_healthy();
  story.tell(command::Isolate{"a", "ann"});
  ASSERT_EQ(story.performed.back().key.host, "m2");
  story.done("8", "ready", "maint");
  recovers(story);
  story.sees_servers("m1", "7", {});
  story.sees_servers("m2", "8", {{"a", {.admin = ServerAdmin::Maint}}});
  EXPECT_EQ(story.node("a").admin, Admin::Isolated);
}

TEST(FromACopy, ANodeThatTheLostGroupPutBackLeavesIfItIsDead) {
  EngineStory story = healthy({"a", "b", "c"});
  dies(story, "a");
  recovers(story);
  story.sees_servers("m1", "7", {});
  story.all_say("a", Verdict::Down, Outcome::Refused);
  EXPECT_EQ(story.acted_on(kIsolate), Names{"a"});
}

TEST(FromACopy, PeopleAreAskedAboutANodeThatTheLostGroupTookOut) {
  ToldStory story(three_nodes());
  recovers(story);
  story.everything_is_healthy();
  story.sees_servers("m1", "7", {{"a", {.admin = ServerAdmin::Maint}}});
  story.live(minutes(3));
  ASSERT_EQ(story.heard.size(), 1U);
  EXPECT_TRUE(says(story.heard[0], "fettle restore a")) << story.heard[0];
  story.tell(command::Restore{.node = "a", .by = "ann"});
  story.live(minutes(1));
  EXPECT_TRUE(story.engine.state().troubles.empty());
}

TEST(FromACopy, QuietTimesEndByTheWallClock) {
  EngineStory story = healthy({"a", "b"});
  story.tell(command::Freeze{.length = hours(2), .by = "ann"});
  story.tell(command::Silence{"a", hours(2), "ann", ""});
  story.tell(command::Silence{"b", hours(25), "ann", ""});
  recovers(story);
  EXPECT_TRUE(story.engine.state().freezes.empty());
  EXPECT_FALSE(story.engine.state().silences.contains("a"));
  EXPECT_EQ(story.engine.state().silences.at("b").until, story.now + hours(1));
}

TEST(FromACopy, ASecondRecoveryRepeatsNoNumberOfTheFirst) {
  EngineStory first = healthy({"a", "b"});
  EngineStory second = healthy({"a", "b"});
  recovers(first);
  first.all_say("a", Verdict::Down, Outcome::Refused);
  recovers(second, first.engine.state().generation);
  EXPECT_GT(second.index, first.index);
  EXPECT_GT(second.engine.state().next_run, first.engine.state().next_run);
  EXPECT_GT(second.engine.state().kv.revision, first.engine.state().kv.revision);
}

TEST(FromACopy, ADrillEndsWithoutAnAct) {
  Spec spec = unit_spec({"a", "b", "c"});
  spec.drills = {{.name = "kill-one", .service = "chat"}};
  EngineStory story = units_healthy(spec);
  story.shows("m1", {});
  ASSERT_TRUE(story.tell(command::SteerDrill{.drill = "kill-one", .by = "ann"}).ok);
  recovers(story);
  EXPECT_EQ(open_drill(story.engine.state()), nullptr);
  EXPECT_TRUE(story.engine.outstanding().empty());
}

TEST_F(Rollouts, OneOfACopyWaitsForAPersonAlsoOnItsWayBack) {
  says(RolloutOrder::Start);
  is_changed("a");
  says(RolloutOrder::Abort);
  is_done(story, kIsolate, "a");
  recovers(story);
  story.everything_is_healthy();
  is_done(story, kRestore, "a");
  story.pass(minutes(5));
  EXPECT_EQ(story.performed.size(), 1U);
  ASSERT_TRUE(says(RolloutOrder::Resume).ok);
  EXPECT_EQ(story.acted_on(kIsolate), Names{"a"});
}

}  // namespace
}  // namespace fettle::core
