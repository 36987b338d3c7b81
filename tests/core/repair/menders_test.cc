// A page says who mends the fault. While Fettle does, people read "nothing to do now"; when it is
// their turn, they are paged once more. Planned work is no fault.
#include "core/repair/menders.h"

#include <gtest/gtest.h>

#include "tests/support/told_story.h"
#include "tests/support/unit_story.h"

namespace fettle::core {
namespace menders_test {

using std::chrono::hours;
using std::chrono::minutes;
using std::chrono::seconds;
using testing::PrintToString;

/// The playbook `hang` isolates a node that is down, restarts it once, and waits for it.
PlaybookSpec hang() {
  PlaybookSpec hang =
      playbook("hang", {{.id = "out", .action = kIsolate},
                        {.id = "restart", .action = kRestartUnit, .timeout = minutes(90)},
                        {.id = "back", .action = kWait, .timeout = minutes(10)}});
  hang.limits.max_attempts = 1;
  hang.limits.window = hours(24);
  return hang;
}

/// Three units on m2, which lets Fettle restart them. A restart goes on until the story ends it.
ToldStory with_units(std::vector<PlaybookSpec> playbooks, Spec spec = unit_spec({"a", "b", "c"})) {
  spec.services[0].max_isolated = 3;
  spec.services[0].builtin = BuiltIn::Isolate;
  spec.playbooks = std::move(playbooks);
  ToldStory story(std::move(spec));
  MemberFacts facts = story.engine.state().members.at("m2");
  facts.allow["units"] = {"*.service"};
  story.meets(facts);
  story.acts[kRestartUnit] = TaskState::Open;
  return story;
}

/// `a` has died, people were told, and `hang` still restarts it.
ToldStory under_repair(PlaybookSpec playbook = hang()) {
  ToldStory story = with_units({std::move(playbook)});
  story.dies("a");
  story.live(minutes(3));
  EXPECT_EQ(story.heard.size(), 1U) << PrintToString(story.heard);
  return story;
}

TEST(Turn, APageSaysWhoIsAtItAndIsSentOnceMoreWhenThatFails) {
  ToldStory story = under_repair();
  EXPECT_TRUE(says(story.heard[0],
                   " Nothing to do now: you get another alert if the repair fails. The log on m2: "
                   "`fettle logs a`. More:"));
  EXPECT_TRUE(says(story.heard[0], "playbook `hang`")) << story.heard[0];
  EXPECT_FALSE(says(story.heard[0], "To do:")) << story.heard[0];
  story.ends(kRestartUnit, TaskState::Failed);
  story.live(hours(5));
  ASSERT_EQ(story.heard.size(), 2U) << PrintToString(story.heard);
  EXPECT_TRUE(says(story.heard[1], "The playbook `hang` failed: m2: exit code 1."));
  EXPECT_TRUE(leaves_to_operator(story, story.heard[1], "a"));
  EXPECT_EQ(story.heard[1].alert.alarm, 2U) << "it rings again";
}

TEST(Turn, APagePromisesNoRepairThatAPanicHoldsBack) {
  ToldStory story = with_units({hang()});
  for (const char* node : {"a", "b", "c"}) story.all_say(node, Verdict::Down, Outcome::Refused);
  story.live(seconds(30));
  ASSERT_EQ(units_of(story, kRestartUnit), Names{});
  ASSERT_FALSE(story.heard.empty());
  EXPECT_TRUE(says(story.heard[0], "Fettle repairs one at a time")) << story.heard[0];
  EXPECT_FALSE(says(story.heard[0], "Nothing to do")) << story.heard[0];
}

TEST(Turn, APagePromisesNoIsolationWithoutALoadBalancer) {
  Spec spec = unit_spec({"a", "b", "c"});
  spec.services[0].traffic = {};
  ToldStory story = with_units({hang()}, spec);
  story.dies("a");
  story.live(minutes(3));
  ASSERT_FALSE(story.heard.empty());
  EXPECT_TRUE(says(story.heard[0], "not taken out: Fettle does not steer")) << story.heard[0];
}

TEST(Turn, OfANodeThatIsRepairedWakesNobodyAgain) {
  ToldStory story = under_repair();
  story.ends(kRestartUnit, TaskState::Done);
  story.live(seconds(20));
  story.returns("a");
  story.live(hours(1));
  ASSERT_EQ(story.heard.size(), 2U) << PrintToString(story.heard);
  EXPECT_EQ(story.heard[1].alert.status, AlertStatus::Resolved);
}

TEST(Turn, ComesOnlyOnceARepairThatWentWellHadTimeToShow) {
  PlaybookSpec restarts = hang();
  restarts.steps.pop_back();
  ToldStory story = under_repair(restarts);
  story.ends(kRestartUnit, TaskState::Done);
  story.live(minutes(1));
  EXPECT_EQ(story.heard.size(), 1U) << PrintToString(story.heard);
  story.live(minutes(2));
  EXPECT_EQ(story.heard.size(), 2U) << PrintToString(story.heard);
}

/// Runs a program on m2, whose allow-list holds only others.
PlaybookSpec misspelled() {
  StepSpec fix{.id = "fix", .action = kExec, .on = "m2"};
  fix.input["command"] = Names{"/opt/fxi"};
  return playbook("heal", {fix});
}

TEST(Turn, ComesAtOnceIfTheNextTryMustFailToo) {
  ToldStory story = with_units({misspelled()});
  MemberFacts facts = story.engine.state().members.at("m2");
  facts.allow["exec"] = {"/opt/fix"};
  story.meets(facts);
  story.dies("a");
  story.live(minutes(2) + seconds(5));
  ASSERT_EQ(story.heard.size(), 1U) << PrintToString(story.heard);
  EXPECT_FALSE(says(story.heard[0], "Nothing to do")) << story.heard[0];
  EXPECT_TRUE(says(story.heard[0],
                   " correct step `fix` of the playbook `heal`, or add /opt/fxi to "
                   "allow.exec on m2."))
      << story.heard[0];
}

TEST(Turn, ComesAtOnceIfTheProgramIsNotThere) {
  ToldStory story = with_units({misspelled()});
  MemberFacts facts = story.engine.state().members.at("m2");
  facts.allow["exec"] = {"/opt/*"};
  facts.report.problems[{HostProblem::Kind::Program, "/opt/fxi"}] =
      "could not run /opt/fxi now: No such file or directory";
  story.meets(facts);
  story.acts[kExec] = TaskState::Failed;
  story.dies("a");
  story.live(minutes(2) + seconds(5));
  ASSERT_FALSE(story.heard.empty());
  EXPECT_TRUE(says(story.heard.back(),
                   " correct step `fix` of the playbook `heal` (m2 could not run /opt/fxi "
                   "now: No such file or directory)."))
      << PrintToString(story.heard);
}

TEST(Turn, ComesAtOnceIfTheHostRefusesTheRepairForAnotherReason) {
  ToldStory story = with_units({misspelled()});
  MemberFacts facts = story.engine.state().members.at("m2");
  facts.allow["exec"] = {"/opt/*"};
  story.meets(facts);
  story.acts[kExec] = TaskState::Refused;
  story.dies("a");
  story.live(minutes(2) + seconds(5));
  ASSERT_EQ(story.heard.size(), 1U) << PrintToString(story.heard);
  EXPECT_TRUE(leaves_to_operator(story, story.heard[0], "a")) << story.heard[0];
}

TEST(Turn, OfANodeWhosePlaybookFailedOnThreeOthersNamesTheBreaker) {
  Spec spec = unit_spec({"a", "b", "c", "d", "e", "f", "g", "h"});
  ToldStory story = with_units({hang()}, std::move(spec));
  story.acts[kRestartUnit] = TaskState::Failed;
  for (const char* node : {"a", "b", "c"}) {
    story.dies(node);
    story.live(minutes(1));
    story.returns(node);
    story.live(minutes(1));
  }
  story.begin();
  story.dies("d");
  story.live(minutes(5));
  ASSERT_EQ(story.heard.size(), 1U) << PrintToString(story.heard);
  EXPECT_TRUE(says(story.heard[0], "hang failed on 3 nodes within an hour, so it starts nowhere"))
      << story.heard[0];
  EXPECT_TRUE(leaves_to_operator(story, story.heard[0], "d")) << story.heard[0];
}

TEST(Turn, OfANodeThatKeepsCrashingIsToldToo) {
  PlaybookSpec often = hang();
  often.limits.max_attempts = 3;
  ToldStory story = with_units({often});
  for (int crash = 0; crash < 2; ++crash) {
    story.dies("a");
    story.live(seconds(20));
    story.ends(kRestartUnit, TaskState::Done);
    story.returns("a");
    story.live(minutes(1));
  }
  story.begin();
  story.dies("a");
  story.live(minutes(1));
  ASSERT_EQ(story.heard.size(), 1U) << PrintToString(story.heard);
  EXPECT_TRUE(says(story.heard[0], keeps_crashing("a", "3 times"))) << story.heard[0];
  EXPECT_TRUE(says(story.heard[0], "another alert if the repair fails.")) << story.heard[0];
  EXPECT_FALSE(says(story.heard[0], "when it has served")) << story.heard[0];
  story.ends(kRestartUnit, TaskState::Failed);
  story.live(minutes(5));
  ASSERT_EQ(story.heard.size(), 2U) << PrintToString(story.heard);
  EXPECT_TRUE(says(story.heard[1], " it has served for 10 minutes.")) << story.heard[1];
}

TEST(Turn, ComesOnceFettleHasTriedAsOftenAsItMay) {
  PlaybookSpec twice = hang();
  twice.limits.max_attempts = 2;
  ToldStory story = under_repair(twice);
  story.ends(kRestartUnit, TaskState::Failed);
  story.live(seconds(20));
  EXPECT_EQ(story.heard.size(), 1U) << "it is tried again in 10 s";
  story.live(minutes(1));
  story.ends(kRestartUnit, TaskState::Failed);
  story.live(hours(1));
  EXPECT_EQ(story.heard.size(), 2U) << PrintToString(story.heard);
}

TEST(Turn, IsToldThoughThePageWasAcknowledgedWhileFettleWasAtIt) {
  ToldStory story = under_repair();
  story.tell(command::Acknowledge{story.last_incident().id, "anna", ""});
  story.ends(kRestartUnit, TaskState::Failed);
  story.live(minutes(1));
  ASSERT_EQ(story.heard.size(), 2U) << "she was told that she need not do anything";
  EXPECT_FALSE(story.last_incident().acknowledged.has_value());
}

TEST(Turn, OfASilencedNodeIsToldWhenTheSilenceEnds) {
  ToldStory story = under_repair();
  story.tell(command::Silence{"a", hours(2), "anna", ""});
  story.ends(kRestartUnit, TaskState::Failed);
  story.live(hours(1));
  EXPECT_EQ(story.heard.size(), 1U) << PrintToString(story.heard);
  story.live(hours(2));
  EXPECT_EQ(story.heard.size(), 2U) << PrintToString(story.heard);
}

TEST(Turn, IsToldOnceToWhoeverThePlaybookNamesToo) {
  PlaybookSpec notifies = hang();
  notifies.on_failure.notify = "oncall";
  ToldStory story = under_repair(notifies);
  story.ends(kRestartUnit, TaskState::Failed);
  story.live(hours(1));
  EXPECT_EQ(story.heard.size(), 2U) << PrintToString(story.heard);
}

TEST(Turn, ComesWithARunThatWaitsForAnApprovalAndAgainIfThatRunFails) {
  PlaybookSpec slow = hang();
  slow.name = "slow";
  slow.mode = Mode::Approve;
  slow.trigger = {.verdict = Trigger::Degraded, .lasts = minutes(3)};
  ToldStory story = with_units({slow});
  story.all_say("a", Verdict::Degraded, Outcome::Slow);
  story.live(minutes(2) + seconds(5));
  ASSERT_EQ(story.heard.size(), 1U);
  story.live(hours(1));
  ASSERT_EQ(story.heard.size(), 2U) << PrintToString(story.heard);
  const RunId run = story.last_run().id;
  EXPECT_TRUE(says(story.heard[1], "playbook `slow`")) << story.heard[1];
  EXPECT_TRUE(says(story.heard[1], "fettle approve " + std::to_string(run.value)))
      << story.heard[1];
  ASSERT_TRUE(story.tell(command::Proceed{run, Awaits::Approval, "anna", ""}).ok);
  story.live(minutes(1));
  story.shows("m1", {{"a", ServerView{.idle = true}}});
  story.live(minutes(1));
  EXPECT_EQ(story.heard.size(), 2U) << "Fettle is at it again";
  story.ends(kRestartUnit, TaskState::Failed);
  story.live(hours(1));
  EXPECT_EQ(story.heard.size(), 3U) << PrintToString(story.heard);
}

TEST(Turn, ComesWithARunThatPauses) {
  PlaybookSpec pauses = hang();
  pauses.steps[1].on_failure = OnFailure::Pause;
  ToldStory story = under_repair(pauses);
  story.ends(kRestartUnit, TaskState::Failed);
  story.live(hours(1));
  ASSERT_EQ(story.heard.size(), 2U) << PrintToString(story.heard);
  EXPECT_TRUE(says(story.heard[1], "m2: exit code 1") && says(story.heard[1], "fettle resume "))
      << story.heard[1];
}

TEST(Turn, ThatAStandbyHasTakenOverIsSaid) {
  Spec spec = unit_spec({"a", "b", "s"});
  spec.services[0].nodes.back().role = NodeRole::Standby;
  ToldStory story = with_units({}, std::move(spec));
  story.dies("a");
  story.live(minutes(3));
  ASSERT_EQ(story.heard.size(), 1U) << PrintToString(story.heard);
  EXPECT_TRUE(says(story.heard[0], " standby has taken over.")) << story.heard[0];
  EXPECT_TRUE(leaves_to_operator(story, story.heard[0], "a")) << story.heard[0];
}

/// `fettle run rolling --node a`: it has stopped `a`, and works on it.
ToldStory with_planned_work() {
  PlaybookSpec rolling =
      playbook("rolling", {{.id = "out", .action = kIsolate},
                           {.id = "stop", .action = kStopUnit},
                           {.id = "start", .action = kRestartUnit, .timeout = minutes(90)},
                           {.id = "back", .action = kWait, .timeout = minutes(10)}});
  rolling.trigger.verdict = Trigger::Manual;
  ToldStory story = with_units({rolling});
  EXPECT_TRUE(story.tell(command::RunPlaybook{"rolling", "a", "anna", ""}).ok);
  story.live(seconds(1));
  story.shows("m1", {{"a", ServerView{.idle = true}}});
  story.live(seconds(1));
  story.dies("a");
  EXPECT_EQ(units_of(story, kRestartUnit), Names{"a.service"});
  return story;
}

TEST(PlannedWork, OfAPlaybookPagesNobody) {
  ToldStory story = with_planned_work();
  story.live(minutes(9));
  story.ends(kRestartUnit, TaskState::Done);
  story.live(seconds(20));
  story.returns("a");
  story.live(hours(1));
  EXPECT_TRUE(story.heard.empty()) << PrintToString(story.heard);
  EXPECT_EQ(story.last_incident().falls, 0U) << "it did not crash";
}

TEST(PlannedWork, ThatFailsPagesSomebody) {
  ToldStory story = with_planned_work();
  story.live(minutes(5));
  story.ends(kRestartUnit, TaskState::Failed);
  story.live(minutes(1));
  ASSERT_EQ(story.heard.size(), 1U) << PrintToString(story.heard);
  EXPECT_TRUE(says(story.heard[0], "The playbook `rolling` failed: m2: exit code 1."));
}

/// Tells the route's own receiver.
StepSpec says_to_oncall(const std::string& id, const std::string& text) {
  return {
      .id = id, .action = kNotify, .input = {{"receiver", std::string("oncall")}, {"text", text}}};
}

TEST(PlaybookText, StandsOnThePageOfSeveralNodesToo) {
  ToldStory story = with_units({playbook("tell", {says_to_oncall("one", "Ask ${node.name}'s owner"),
                                                  says_to_oncall("all", "Move the users")})});
  for (const char* node : {"a", "b", "c"}) story.dies(node);
  story.live(hours(1));
  ASSERT_EQ(story.heard.size(), 1U) << PrintToString(story.heard);
  EXPECT_TRUE(
      says(story.heard[0],
           "chat does not serve: none of 3 nodes responds. Ask a's owner. Move the users. Ask "
           "b's owner. Ask c's owner."))
      << story.heard[0];
}

TEST(PlaybookText, ThatComesAfterThePageIsSentOnThePageOnceMore) {
  PlaybookSpec late = hang();
  late.steps.insert(late.steps.begin() + 2,
                    says_to_oncall("tell", "Look at the rack of ${node.name}"));
  ToldStory story = under_repair(late);
  EXPECT_FALSE(says(story.heard[0], "Look at the rack")) << "the restart has not ended";
  story.ends(kRestartUnit, TaskState::Done);
  story.live(minutes(1));
  ASSERT_EQ(story.heard.size(), 2U) << PrintToString(story.heard);
  EXPECT_TRUE(says(story.heard[1], "Look at the rack of a."));
  EXPECT_EQ(story.heard[1].alert.alarm, 1U) << "it is no new alarm";
}

TEST(PlaybookText, OfAFaultThatIsOverIsAMessageOfItsOwn) {
  PlaybookSpec last = hang();
  last.steps.push_back(says_to_oncall("tell", "${node.name} was restarted"));
  ToldStory story = with_units({last});
  story.acts.clear();
  story.dies("a");
  story.live(seconds(20));
  story.returns("a");
  story.live(hours(1));
  ASSERT_EQ(story.heard.size(), 1U) << PrintToString(story.heard);
  EXPECT_EQ(story.heard[0].alert.text, "a was restarted");
}

TEST(PlaybookText, IsSentOnceHoweverSoonTheFaultEnds) {
  if (EngineStory::level < kGateTrueReports) GTEST_SKIP();
  for (const Duration down : {Duration{0}, Duration(seconds(20))}) {
    ToldStory story = with_units({playbook("tell", {says_to_oncall("one", "Open a ticket")})});
    story.dies("a");
    story.live(down);
    story.returns("a");
    story.live(hours(1));
    const auto has_text = [](const auto& heard) { return says(heard, "Open a ticket"); };
    EXPECT_EQ(std::ranges::count_if(story.heard, has_text), 1) << PrintToString(story.heard);
  }
}

TEST(PlaybookRun, AlertsIfItFailsAndNamesTheStepsThatItSkipped) {
  if (EngineStory::level < kGateTrueReports) GTEST_SKIP();
  PlaybookSpec failing = playbook("mend", {{.id = "restart", .action = kRestartUnit}});
  ToldStory story = with_units({failing});
  story.dies("a");
  story.live(seconds(1));
  story.ends(kRestartUnit, TaskState::Failed);
  story.returns("a");
  story.live(hours(1));
  ASSERT_FALSE(story.heard.empty());
  EXPECT_TRUE(says(story.heard[0], "mend")) << story.heard[0];

  StepSpec never = says_to_oncall("never", "no");
  never.when = "false";
  ToldStory other = with_units({playbook("skips", {never})});
  other.dies("a");
  other.live(seconds(1));
  const auto is_it = [](const auto& run) { return run.second.playbook == "skips"; };
  const auto run = std::ranges::find_if(other.engine.state().runs, is_it);
  ASSERT_NE(run, other.engine.state().runs.end());
  EXPECT_EQ(run->second.reason, "it has ended, but `never` was skipped");
}

TEST(PlaybookText, OfPlannedWorkIsSentThoughThereIsNoIncident) {
  PlaybookSpec manual = playbook("hello", {says_to_oncall("tell", "${node.name} is next")});
  manual.trigger.verdict = Trigger::Manual;
  ToldStory story = with_units({manual});
  ASSERT_TRUE(story.tell(command::RunPlaybook{"hello", "a", "anna", ""}).ok);
  story.live(seconds(1));
  ASSERT_EQ(story.heard.size(), 1U);
  EXPECT_EQ(story.heard[0].alert.text, "a is next");
}

}  // namespace menders_test
}  // namespace fettle::core
