// The rules of docs/dev/rules.md about taking traffic away and giving it back, a story each.
// The same stories run against planted defects (tests/sim/mutants): each defect must make one of
// them fail.
#include <gtest/gtest.h>

#include <algorithm>

#include "core/health/panic.h"
#include "core/repair/failures.h"
#include "tests/support/rule_story.h"

namespace fettle::core {
namespace rules_test {

using std::chrono::minutes;
using std::chrono::seconds;

/// Its health checks time out while it answers requests. From kGateRequestJudge on, that degrades
/// only a node that was not healthy.
void is_busy(EngineStory& story, const std::string& node) {
  if (EngineStory::level >= kGateRequestJudge)
    story.all_say(node, Verdict::Degraded, Outcome::Full);
  story.shows("m1", {{node, ServerView{.evidence = Evidence::Answers}}});
  story.all_say(node, Verdict::Down, Outcome::Timeout);
}

TEST(BlockedHealthPath, IsNoFaultWhileResponsesComplete) {
  EngineStory story = healthy({"a", "b", "c"});
  story.shows("m1", {{"a", ServerView{.evidence = Evidence::Answers}}});
  story.all_say("a", Verdict::Down, Outcome::Timeout);
  story.pass(minutes(30));
  EXPECT_EQ(story.node("a").verdict, Verdict::Healthy);
  EXPECT_TRUE(story.engine.state().incidents.empty());
  const DirectorWatch watch = story.engine.director_watches("m1").at(0);
  EXPECT_TRUE(watch.closely && watch.late.contains("a")) << "the evidence must stay up to date";
  story.shows("m1", {{"a", ServerView{.evidence = Evidence::None}}});
  EXPECT_EQ(story.node("a").verdict, Verdict::Down);
  EXPECT_EQ(story.acted_on(kIsolate), Names{"a"});
}

TEST(BlockedHealthPath, ExcusesNoOtherFailure) {
  EngineStory story = healthy({"a", "b", "c"});
  story.shows("m1", {{"a", ServerView{.evidence = Evidence::Answers}}});
  story.all_say("a", Verdict::Down, Outcome::Timeout);
  story.all_say("a", Verdict::Degraded, Outcome::Slow);
  EXPECT_EQ(story.node("a").verdict, Verdict::Degraded);
}

TEST(BlockedHealthPath, OfOneObserverIsNotWatchedForLong) {
  EngineStory story = healthy({"a", "b", "c"});
  story.says("m2", "a", Verdict::Down, Outcome::Timeout);
  story.pass(minutes(1));
  EXPECT_TRUE(story.engine.director_watches("m1").at(0).late.empty());
}

TEST(Busy, AServerThatAnswersRequestsKeepsItsTraffic) {
  EngineStory story = healthy({"a", "b", "c"});
  is_busy(story, "a");
  EXPECT_EQ(story.node("a").verdict, Verdict::Degraded);
  EXPECT_TRUE(story.node("a").busy);
  EXPECT_TRUE(story.performed.empty()) << "busy is told, never taken out";
}

TEST(Busy, NoPlaybookOfADegradedVerdictTouchesIt) {
  PlaybookSpec restart = playbook("restart", {{.id = "out", .action = kIsolate}, program()});
  restart.trigger.verdict = Trigger::Degraded;
  EngineStory story = healthy({"a", "b", "c"}, {restart});
  is_busy(story, "a");
  EXPECT_TRUE(story.performed.empty());
  EXPECT_EQ(story.held_by("a"), Names{"busy"});
}

TEST(Busy, AServerThatNoLongerAnswersAnyRequestLeaves) {
  EngineStory story = healthy({"a", "b", "c"});
  story.shows("m1", {{"a", ServerView{.evidence = Evidence::Answers}}});
  story.all_say("a", Verdict::Down, Outcome::Timeout);
  story.shows("m1", {{"a", ServerView{.evidence = Evidence::Waits}}});
  EXPECT_EQ(story.node("a").verdict, Verdict::Down);
  EXPECT_EQ(story.acted_on(kIsolate), Names{"a"});
}

TEST(Busy, AServerStaysBusyWhileNoQuorumHasAViewOfIt) {
  EngineStory story = healthy({"a", "b", "c"});
  is_busy(story, "a");
  ASSERT_TRUE(story.node("a").busy);
  story.loses("m2");
  story.loses("m3");
  // The last live member would be a quorum. One that is back has no view yet.
  if (EngineStory::level >= kGateWhatIsLeft) story.regains("m3");
  story.shows("m1", {{"a", ServerView{.evidence = Evidence::None}}});
  EXPECT_EQ(story.node("a").verdict, Verdict::Degraded) << "absence makes nothing worse";
  EXPECT_EQ(story.acted_on(kIsolate), Names{});
}

TEST(FirstStart, ANodeThatNeverAnsweredKeepsItsTrafficUntilARequestFailsThere) {
  Spec spec = story_spec({"a", "b", "c"});
  spec.services[0].probes[0].start_period = minutes(15);
  EngineStory story(std::move(spec));
  story.all_say("b", Verdict::Healthy);
  story.all_say("c", Verdict::Healthy);
  story.all_say("a", Verdict::Down, Outcome::Refused);
  EXPECT_EQ(story.held_by("a"), Names{"never_answered"}) << "its port in the spec may be wrong";
  story.pass(minutes(20));
  EXPECT_TRUE(story.performed.empty()) << "time proves nothing";
  story.requests_fail("a");
  EXPECT_EQ(story.acted_on(kIsolate), Names{"a"});
}

TEST(FirstStart, ANewProbeThatNeverPassedTakesNothingOutUntilUsersSeeItToo) {
  EngineStory story = healthy({"a", "b", "c"});
  Spec more = story_spec({"a", "b", "c"});
  ProbeSpec probe = more.services[0].probes[0];
  probe.name = "typo";
  probe.fault_class = FaultClass::Service;
  more.services[0].probes.push_back(probe);
  ASSERT_TRUE(story.tell(command::ApplySpec{.spec = std::move(more)}).ok);
  story.everything_is_healthy();
  for (const char* observer : {"m1", "m2", "m3"}) {
    story.says(observer, "a",
               {.question = probe.question(), .grade = Verdict::Down, .outcome = Outcome::BadBody});
  }
  EXPECT_EQ(story.node("a").verdict, Verdict::Down);
  EXPECT_EQ(story.held_by("a"), Names{"never_answered"});
  EXPECT_EQ(story.acted_on(kIsolate), Names{});
  story.requests_fail("a");
  EXPECT_EQ(story.acted_on(kIsolate), Names{"a"});
}

TEST(FirstStart, ANewAddressMustAnswerOnceToo) {
  EngineStory story = healthy({"a", "b"});
  Spec moved = story_spec({"a", "b"});
  for (NodeSpec& node : moved.services[0].nodes) node.address.port = 9000;
  const ClientAnswer applied = story.tell(command::ApplySpec{.spec = std::move(moved)});
  ASSERT_TRUE(applied.ok) << applied.text;
  story.all_say("a", Verdict::Down, Outcome::Refused);
  story.all_say("b", Verdict::Down, Outcome::Refused);
  EXPECT_TRUE(story.performed.empty()) << "a wrong port on all nodes is a mistake in the spec";
}

TEST(DeadNodes, TheSecondOneLeavesAsSoonAsARequestFailsThere) {
  EngineStory story = healthy({"a", "b", "c"});
  dies(story, "a");
  story.all_say("b", Verdict::Down, Outcome::Refused);
  EXPECT_EQ(story.held_by("b"), Names{"max_isolated"}) << "no request shows it: no hurry";
  story.requests_fail("b");
  EXPECT_EQ(story.acted_on(kIsolate), (Names{"a", "b"}));
}

TEST(DeadNodes, OneThatStillAnswersAtAnotherDirectorStaysWithinTheLimits) {
  Spec spec = story_spec({"a", "b", "c"});
  spec.services[0].traffic.hosts = {"m1", "m2"};
  EngineStory story(std::move(spec));
  story.everything_is_healthy();
  story.tell(command::Isolate{"a", "ann", ""});
  for (const char* host : {"m1", "m2"}) {
    story.host_answers(host, TaskState::Done,
                       {{"pid", std::string("7")}, {"set", std::string("maint")}});
  }
  story.shows("m1", {{"b", ServerView{.evidence = Evidence::Fails}}});
  story.shows("m2", {{"b", ServerView{.evidence = Evidence::Answers}}});
  story.all_say("b", Verdict::Down, Outcome::Refused);
  EXPECT_EQ(story.acted_on(kIsolate), (Names{"a", "a"}));
}

TEST(DeadNodes, LeaveWhileAPersonHasAnotherOneOut) {
  EngineStory story = healthy({"a", "b", "c"});
  story.tell(command::Isolate{"a", "ann", "new disk"});
  story.done("7", "ready", "maint");
  story.requests_fail("b");
  story.all_say("b", Verdict::Down, Outcome::Refused);
  EXPECT_EQ(story.acted_on(kIsolate), (Names{"a", "b"}));
}

TEST(SilentNodes, OneLateLookIsEnoughWhileARequestWaitsThere) {
  EngineStory story = healthy({"a", "b", "c"});
  story.says("m1", "a", Verdict::Healthy, Outcome::Pass, true);
  story.shows("m1", {{"a", ServerView{.evidence = Evidence::Waits}}});
  EXPECT_EQ(story.node("a").verdict, Verdict::Healthy) << "one observer decides nothing";
  story.says("m2", "a", Verdict::Healthy, Outcome::Pass, true);
  EXPECT_EQ(story.node("a").verdict, Verdict::Down);
  EXPECT_EQ(story.acted_on(kIsolate), Names{"a"});
}

TEST(SilentNodes, TwoThatAreFoundTogetherLeaveOneByOne) {
  EngineStory story = healthy({"a", "b", "c", "d"});
  story.pass(minutes(1));
  for (const char* node : {"a", "b"}) {
    for (const char* observer : {"m1", "m2", "m3"}) {
      story.says(observer, node, Verdict::Healthy, Outcome::Pass, true);
    }
  }
  const ServerView waits{.evidence = Evidence::Waits};
  story.shows("m1", {{"a", waits}, {"b", waits}});
  EXPECT_EQ(story.acted_on(kIsolate), Names{"a"});
  story.done("7", "ready", "maint");
  EXPECT_EQ(story.held_by("b"), Names{"one_silent_node"});
  story.pass(seconds(5));
  EXPECT_EQ(story.acted_on(kIsolate), (Names{"a", "b"}));
}

TEST(SilentNodes, ALateLookAloneProvesNothing) {
  EngineStory story = healthy({"a", "b", "c"});
  for (const char* observer : {"m1", "m2", "m3"}) {
    story.says(observer, "a", Verdict::Healthy, Outcome::Pass, true);
  }
  EXPECT_EQ(story.node("a").verdict, Verdict::Healthy);
  for (const Evidence evidence : {Evidence::Answers, Evidence::Fails}) {
    story.shows("m1", {{"a", ServerView{.evidence = evidence}}});
    EXPECT_EQ(story.node("a").verdict, Verdict::Healthy)
        << "one failed check of HAProxy is no more";
  }
}

TEST(SilentNodes, BeyondTheLimitsOneLeavesEveryFiveSeconds) {
  EngineStory story = healthy({"a", "b", "c", "d", "e", "f", "g"});
  const ServerView waits{.evidence = Evidence::Waits};
  story.shows("m1", {{"a", waits}, {"b", waits}, {"c", waits}});
  story.all_say("a", Verdict::Down, Outcome::Timeout);
  story.done("7", "ready", "maint");
  story.shows("m1", {{"b", waits}, {"c", waits}});
  story.all_say("b", Verdict::Down, Outcome::Timeout);
  EXPECT_EQ(story.held_by("b"), Names{"one_silent_node"});
  EXPECT_LE(story.engine.next_wake(), story.now + kSilentEvery);
  story.pass(kSilentEvery);
  EXPECT_EQ(story.acted_on(kIsolate), (Names{"a", "b"}));
}

TEST(SilentNodes, WhileMostAreLateTheFirstWaitsForTheVerdictsOnTheOthers) {
  EngineStory story = healthy({"a", "b", "c"});
  for (const std::string node : {"b", "c"}) {
    Opinion late{.node = node,
                 .watch_revision = watch_revision_of(story.engine.state(), node, "m1"),
                 .sequence = ++story.sequence,
                 .classes = {{.question = {FaultClass::Reachability},
                              .grade = Verdict::Healthy,
                              .outcome = Outcome::Pass,
                              .late = true}}};
    story.tell(command::ReportOpinions{"m1", "i-m1", {late}});
  }
  story.all_say("a", Verdict::Down, Outcome::Timeout);
  EXPECT_EQ(story.held_by("a"), Names{"most_are_late"});
  story.pass(kVerdictsWithin);
  EXPECT_EQ(story.acted_on(kIsolate), Names{"a"}) << "it waits no longer than that";
}

TEST(LastNode, StaysInServiceAndIsRepairedThere) {
  EngineStory story =
      healthy({"a", "b"}, {playbook("heal", {{.id = "out", .action = kIsolate}, program()})});
  story.tell(command::Isolate{"a", "ann", ""});
  story.done("7", "ready", "maint");
  story.all_say("b", Verdict::Down, Outcome::Refused);
  EXPECT_EQ(story.acted_on(kIsolate), Names{"a"});
  EXPECT_EQ(story.last_run().steps[0].state, StepState::Skipped);
  EXPECT_EQ(story.performed.back().action, kExec) << "the repair goes on in place";
  EXPECT_EQ(story.held_by("b"), Names{"last_node"});
}

TEST(LastNode, IsRepairedOnceAndNotInALoop) {
  EngineStory story =
      healthy({"a", "b"}, {playbook("heal", {{.id = "out", .action = kIsolate}, program()})});
  story.tell(command::Isolate{"a", "ann", ""});
  story.done("7", "ready", "maint");
  story.all_say("b", Verdict::Down, Outcome::Refused);
  story.answers(TaskState::Done, "exit code 0");
  ASSERT_EQ(story.last_run().state, RunState::Succeeded);
  story.pass(minutes(30));
  EXPECT_EQ(std::ranges::count(story.performed, kExec, &Task::action), 1);
}

TEST(LastNode, LeavesOnceABackupServerServes) {
  EngineStory story = healthy({"a", "b"});
  dies(story, "a");
  story.all_say("b", Verdict::Down, Outcome::Refused);
  EXPECT_EQ(story.acted_on(kIsolate), Names{"a"});
  DirectorView view{.process = "7", .seen = Index{story.index}, .backup = true};
  view.servers["a"].admin = ServerAdmin::Maint;
  view.servers["b"].evidence = Evidence::Fails;
  story.tell(command::ReportDirectors{"m1", {{"chat", std::move(view)}}});
  EXPECT_EQ(story.acted_on(kIsolate), (Names{"a", "b"}));
}

TEST(LastNode, LeavesAsSoonAsAnotherOneServes) {
  EngineStory story = healthy({"a", "b"});
  dies(story, "a");
  story.all_say("b", Verdict::Down, Outcome::Refused);
  EXPECT_EQ(story.acted_on(kIsolate), Names{"a"});
  story.all_say("a", Verdict::Healthy);
  ASSERT_EQ(story.performed.back().action, kRestore);
  story.done("7", "maint", "ready");
  EXPECT_EQ(story.acted_on(kIsolate), (Names{"a", "b"}));
}

TEST(Needed, AHealthyNodeIsNotHeldDownWhileTheServiceLacksNodes) {
  EngineStory story = healthy({"a", "b"});
  dies(story, "a");
  story.all_say("a", Verdict::Healthy);
  story.done("7", "maint", "ready");
  dies(story, "a");
  story.all_say("a", Verdict::Healthy);
  EXPECT_EQ(story.held_by("a"), Names{"hold_down"});
  story.all_say("b", Verdict::Down, Outcome::Refused);
  EXPECT_EQ(story.performed.back().action, kRestore) << "b is dead, so a is needed at once";
}

TEST(Panic, StopsRepairsAndSparesNodesThatAnswerButDeadOnesLeave) {
  PlaybookSpec heal = playbook("heal", {program()});
  EngineStory story = healthy({"a", "b", "c", "d"}, {heal});
  story.shows("m1", {{"c", ServerView{.evidence = Evidence::Fails}}});
  story.tell(command::Freeze{.length = seconds(5), .by = "test"});
  for (const std::string node : {"a", "b"}) story.all_say(node, Verdict::Down, Outcome::BadStatus);
  story.all_say("c", Verdict::Down, Outcome::Refused);
  story.pass(seconds(6));
  EXPECT_EQ(story.acted_on(kIsolate), Names{"c"});
  EXPECT_TRUE(
      std::ranges::none_of(story.performed, [](const Task& task) { return task.action == kExec; }));
  const Names held = story.held_by("a");
  EXPECT_NE(std::ranges::find(held, "panic"), held.end());
}

TEST(Panic, NoPlaybookTakesSlowNodesOutWhileMostAreSlow) {
  PlaybookSpec slow = playbook("slow", {{.id = "out", .action = kIsolate}});
  slow.trigger.verdict = Trigger::Degraded;
  EngineStory story = healthy({"a", "b", "c"}, {slow});
  story.all_say("a", Verdict::Degraded, Outcome::Slow);
  EXPECT_EQ(story.acted_on(kIsolate), Names{"a"}) << "it alone is slow";
  story.done("7", "ready", "maint");
  story.all_say("b", Verdict::Degraded, Outcome::Slow);
  EXPECT_EQ(story.held_by("b"), (Names{"panic", "max_isolated"}));
}

TEST(Panic, EndsAfterAQuietMinuteAndThenOneNodeAtATimeIsRepaired) {
  EngineStory story = healthy({"a", "b", "c"}, {playbook("heal", {program()})});
  story.tell(command::Freeze{.length = seconds(1), .by = "test"});
  for (const std::string node : {"a", "b"}) story.all_say(node, Verdict::Down, Outcome::BadStatus);
  story.pass(seconds(2));
  story.pass(kPanicCalm);
  ASSERT_EQ(story.performed.back().action, kIsolate) << "traffic first";
  story.done("7", "ready", "maint");
  const auto repairs = std::ranges::count(story.performed, kExec, &Task::action);
  EXPECT_EQ(repairs, 1) << "the other one waits for it";
}

TEST(Reflex, ADeadNodeLeavesWhileItsPlaybookOnlyRepairs) {
  EngineStory story = healthy({"a", "b"}, {playbook("heal", {program()})});
  story.all_say("a", Verdict::Down, Outcome::Refused);
  ASSERT_FALSE(story.performed.empty());
  EXPECT_EQ(story.performed.front().action, kIsolate) << "traffic first";
  story.tell(command::TaskFinished{story.performed.front().key, {TaskState::Done, "", {}}});
  EXPECT_EQ(story.performed.back().action, kExec);
}

TEST(Reflex, ADeadNodeLeavesThoughItsPlaybookBeginsWithAProgram) {
  EngineStory story =
      healthy({"a", "b"}, {playbook("heal", {program(), {.id = "out", .action = kIsolate}})});
  dies(story, "a");
  ASSERT_EQ(story.performed.back().action, kExec);
  EXPECT_EQ(story.node("a").admin, Admin::Isolated) << "its program may take ten minutes";
  story.answers(TaskState::Done);
  story.done("7", "ready", "maint");
  EXPECT_EQ(story.last_run().state, RunState::Succeeded);
  story.all_say("a", Verdict::Healthy);
  EXPECT_EQ(story.acted_on(kRestore), Names{"a"});
}

TEST(Reflex, ARestartedDirectorIsSetRightWhileARunWaitsForTheNode) {
  EngineStory story = healthy(
      {"a", "b"}, {playbook("heal", {{.id = "out", .action = kIsolate},
                                     {.id = "wait", .action = kWait, .timeout = minutes(30)}})});
  dies(story, "a");
  ASSERT_EQ(story.last_run().steps[1].state, StepState::Waiting);
  story.sees("m1", "8", {{"a", ServerAdmin::Ready}, {"b", ServerAdmin::Ready}});
  EXPECT_EQ(story.acted_on(kIsolate), (Names{"a", "a"}));
}

TEST(Return, AfterAFailedRunAHealthyNodeReturnsByItself) {
  EngineStory story =
      healthy({"a", "b"}, {playbook("heal", {{.id = "out", .action = kIsolate},
                                             {.id = "wait", .action = kWait, .timeout = minutes(2)},
                                             {.id = "back", .action = kRestore}})});
  dies(story, "a");
  story.pass(minutes(3));
  ASSERT_EQ(story.last_run().state, RunState::Failed);
  story.all_say("a", Verdict::Healthy);
  EXPECT_EQ(story.performed.back().action, kRestore);
}

TEST(Return, APersonsRestoreOfASickNodeHandsItBackToFettle) {
  EngineStory story = healthy({"a", "b"});
  story.tell(command::Isolate{"a", "ann", ""});
  story.done("7", "ready", "maint");
  story.all_say("a", Verdict::Down, Outcome::Refused);
  EXPECT_TRUE(story.tell(command::Restore{"a", "ann", ""}).ok);
  EXPECT_EQ(story.node("a").admin, Admin::Isolated) << "a sick node gets no traffic";
  story.all_say("a", Verdict::Healthy);
  EXPECT_EQ(story.performed.back().action, kRestore);
}

TEST(Directors, WhileNoneCanBeAskedNoNodeThatAnswersIsTouched) {
  EngineStory story = healthy({"a", "b", "c"});
  story.cannot_see("m1", "/run/haproxy/admin.sock: connection refused");
  story.pass(kDirectorsAway);
  story.all_say("a", Verdict::Down, Outcome::BadStatus);
  EXPECT_EQ(story.held_by("a"), Names{"no_director"});
  story.all_say("b", Verdict::Down, Outcome::Refused);
  EXPECT_EQ(story.acted_on(kIsolate), Names{"b"}) << "a dead node serves nobody anyway";
}

TEST(Breaker, OpensAfterFailuresOnThreeDifferentNodes) {
  PlaybookSpec heal = playbook("heal", {program()});
  EngineStory story = healthy({"a", "b", "c", "d", "e", "f", "g", "h"}, {heal});
  const auto fails_on = [&story](const std::string& node) {
    story.all_say(node, Verdict::Degraded, Outcome::Slow);
    story.all_say(node, Verdict::Down, Outcome::BadStatus);
    for (int i = 0; i < 8 && !is_over(story.last_run().state); ++i) {
      story.answers(story.performed.back().action == kExec ? TaskState::Failed : TaskState::Done);
    }
    story.all_say(node, Verdict::Healthy);
    story.pass(minutes(2));
  };
  fails_on("a");
  fails_on("a");
  fails_on("b");
  EXPECT_FALSE(breaker_hold(story.engine.state(), heal)) << "two nodes";
  fails_on("c");
  EXPECT_TRUE(breaker_hold(story.engine.state(), heal));
}

}  // namespace rules_test
}  // namespace fettle::core
