// `fettle rollout`: a new version comes to every node without a lost answer, or is taken back.
// Stories of docs/guide/rollouts.md; they run against planted defects too (tests/sim/mutants).
#include "tests/support/rollout_story.h"

namespace fettle::core {
namespace rollout_test {

using std::chrono::minutes;
using std::chrono::seconds;

TEST_F(Rollouts, BringTheNewVersionToOneNodeAfterTheOther) {
  ASSERT_TRUE(says(RolloutOrder::Start).ok);
  for (const char* node : {"a", "b", "c"}) is_well(node);
  EXPECT_EQ(state(), RolloutState::Succeeded) << rollout().reason;
  EXPECT_EQ(units_of(story, kRestartUnit), (Names{"a.service", "b.service", "c.service"}));
  EXPECT_TRUE(story.due_alerts.empty()) << "nobody is paged";
  for (const char* node : {"a", "b", "c"}) EXPECT_EQ(story.node(node).admin, Admin::InService);
}

TEST_F(Rollouts, ChangeNoOtherNodeBeforeTheFirstHasServed) {
  says(RolloutOrder::Start);
  is_changed("a");
  compares(Compared::Alike);
  story.pass(minutes(2));
  EXPECT_EQ(story.acted_on(kIsolate), Names{"a"}) << "it was warming up for half a minute";
  story.pass(seconds(30));
  EXPECT_EQ(story.acted_on(kIsolate), (Names{"a", "b"}));
}

TEST_F(Rollouts, TakeAWorseVersionBack) {
  says(RolloutOrder::Start);
  is_well("a");
  is_changed("b");
  compares(seen = Compared::Fails);
  EXPECT_EQ(state(), RolloutState::GoingBack);
  is_changed("b");
  EXPECT_EQ(rollout().reason, "more requests fail than with the old version");
  is_changed("a");
  EXPECT_EQ(state(), RolloutState::TakenBack) << rollout().reason;
  EXPECT_EQ(story.acted_on(kIsolate), (Names{"a", "b", "b", "a"})) << "c never had it";
  EXPECT_EQ(list_option(story.performed[story.performed.size() - 3].input, "command").back(), "v1");
  EXPECT_EQ(story.due_alerts.size(), 1U) << "people hear of it once";
}

TEST_F(Rollouts, TakeAVersionBackThatDoesNotStart) {
  is_being_restarted("a");
  story.answers(TaskState::Failed, "a.service ended while it started: exit code 2");
  EXPECT_EQ(state(), RolloutState::GoingBack);
  EXPECT_EQ(changed(), Names{"a"});
  is_changed("a");
  EXPECT_EQ(state(), RolloutState::TakenBack) << rollout().reason;
  EXPECT_EQ(story.acted_on(kIsolate), Names{"a"}) << "the others are left alone";
}

TEST_F(Rollouts, TakeAVersionBackThatIsNoBetterOnceItIsWarm) {
  is_being_restarted("a");
  story.answers(TaskState::Done, "started");
  story.all_say("a", Verdict::Degraded, Outcome::Crawls);
  story.pass(seconds(25));
  EXPECT_EQ(state(), RolloutState::Changing);
  story.pass(seconds(5));
  EXPECT_EQ(state(), RolloutState::GoingBack) << "it does not wait for the longest start";
}

TEST_F(Rollouts, TakeAVersionBackThatGivesWrongAnswersOnceItIsWarm) {
  is_being_restarted("a");
  story.answers(TaskState::Done, "started");
  story.all_say("a", Verdict::Down, Outcome::BadBody);
  story.pass(seconds(30));
  EXPECT_EQ(state(), RolloutState::GoingBack) << "it does not wait for the longest start";
}

TEST_F(Rollouts, TakeAVersionBackThatCrashesWhileItServes) {
  says(RolloutOrder::Start);
  is_changed("a");
  story.pass(seconds(40));
  story.requests_fail("a");
  story.all_say("a", Verdict::Down, Outcome::Refused);
  EXPECT_EQ(state(), RolloutState::Watching) << "perhaps its whole host is gone";
  is_done(story, kIsolate, "a");
  story.pass(kBlamedAfter);
  EXPECT_EQ(state(), RolloutState::GoingBack);
  compares(Compared::Unknown);
  EXPECT_EQ(story.performed.back().action, kExec) << "no playbook restarts it as it is";
}

TEST_F(Rollouts, WaitWhileAnotherNodeIsSick) {
  says(RolloutOrder::Start);
  is_changed("a");
  compares(Compared::Alike);
  dies(story, "c");
  story.pass(minutes(5));
  EXPECT_EQ(story.acted_on(kIsolate), (Names{"a", "c"}));
  EXPECT_EQ(state(), RolloutState::Watching);
}

TEST_F(Rollouts, AskAPersonIfTooFewRequestsCome) {
  says(RolloutOrder::Start);
  is_changed("a");
  story.pass(minutes(3));
  EXPECT_TRUE(rollout().paused.empty()) << "some may come yet";
  story.pass(kUnsureFor);
  EXPECT_FALSE(rollout().paused.empty());
  EXPECT_EQ(story.due_alerts.size(), 1U);
  story.pass(minutes(60));
  EXPECT_EQ(story.acted_on(kIsolate), Names{"a"});
  EXPECT_TRUE(says(RolloutOrder::Resume).ok);
  EXPECT_EQ(story.acted_on(kIsolate), (Names{"a", "b"}));
  is_changed("b");
  story.pass(minutes(3));
  EXPECT_EQ(story.acted_on(kIsolate), (Names{"a", "b", "c"})) << "it asks once";
}

TEST_F(Rollouts, FinishWhatTheyAreAtBeforeTheyPause) {
  says(RolloutOrder::Start);
  EXPECT_TRUE(says(RolloutOrder::Pause).ok);
  is_changed("a");
  compares(Compared::Alike);
  story.pass(minutes(60));
  EXPECT_EQ(story.acted_on(kIsolate), Names{"a"});
  EXPECT_TRUE(says(RolloutOrder::Resume).ok);
  EXPECT_EQ(story.acted_on(kIsolate), (Names{"a", "b"}));
}

TEST_F(Rollouts, GoBackWhenAPersonSaysSo) {
  says(RolloutOrder::Start);
  is_well("a");
  is_done(story, kIsolate, "b");
  EXPECT_TRUE(says(RolloutOrder::Abort).ok);
  EXPECT_EQ(state(), RolloutState::GoingBack);
  is_done(story, kRestore, "b");
  is_changed("a");
  EXPECT_EQ(state(), RolloutState::TakenBack) << rollout().reason;
  EXPECT_TRUE(story.due_alerts.empty()) << "who said so knows it";
}

TEST_F(Rollouts, BeginOnlyWhereTheyCanEnd) {
  EXPECT_FALSE(story.tell(command::SteerRollout{.rollout = "chat-v3"}).ok);
  EXPECT_FALSE(says(RolloutOrder::Abort).ok) << "none goes on";
  Spec spec = story.engine.state().spec;
  spec.rollouts[0].change.step.compensate = {};
  story.tell(command::ApplySpec{.spec = spec, .by = "ann"});
  EXPECT_FALSE(says(RolloutOrder::Start).ok) << "there is no way back";
  EXPECT_TRUE(says(RolloutOrder::Start, true).ok);
  EXPECT_FALSE(says(RolloutOrder::Start, true).ok) << "one at a time";
}

TEST_F(Rollouts, WithoutAWayBackTakeAWorseVersionOutOfTraffic) {
  Spec spec = story.engine.state().spec;
  spec.rollouts[0].change.step.compensate = {};
  story.tell(command::ApplySpec{.spec = spec, .by = "ann"});
  says(RolloutOrder::Start, true);
  is_changed("a");
  compares(Compared::Slower);
  EXPECT_EQ(state(), RolloutState::Failed);
  is_done(story, kIsolate, "a");
  story.pass(minutes(60));
  EXPECT_EQ(story.node("a").admin, Admin::Isolated) << "until a person restores it";
}

}  // namespace rollout_test
}  // namespace fettle::core
