// Planned work, and what is known before the night it counts: stories of docs/dev/rules.md.
// They run against planted defects too (tests/sim/mutants).
#include <gtest/gtest.h>

#include "core/health/director_hosts.h"
#include "core/repair/maintenance.h"
#include "core/repair/preflight.h"
#include "core/repair/runs.h"
#include "tests/support/rule_story.h"

namespace fettle::core {
namespace planned_test {

using std::chrono::minutes;
using std::chrono::seconds;

/// `a` is out for planned work, and its last answer has ended.
EngineStory at_work(Duration length = Duration{0}) {
  EngineStory story = healthy({"a", "b", "c"});
  story.tell(command::Maintain{.node = "a", .length = length, .by = "ann", .reason = "new disk"});
  story.done("7", "ready", "maint");
  EXPECT_FALSE(work_can_begin(story.engine.state(), "a")) << "an answer may still run";
  story.shows("m1", {{"a", ServerView{.idle = true}}});
  EXPECT_TRUE(work_can_begin(story.engine.state(), "a"));
  return story;
}

TEST(PlannedWork, EndsByItselfOnceTheNodeWasDownAndIsWellAgain) {
  EngineStory story = at_work();
  story.pass(minutes(5));
  EXPECT_EQ(story.node("a").admin, Admin::Maintenance) << "it was healthy all along";
  story.all_say("a", Verdict::Down, Outcome::Refused);
  story.pass(minutes(5));
  EXPECT_TRUE(story.outbox().empty()) << "planned work pages nobody";
  story.all_say("a", Verdict::Healthy);
  ASSERT_EQ(story.acted_on(kRestore), Names{});
  story.pass(kWellFor);
  EXPECT_EQ(story.acted_on(kRestore), Names{"a"});
  story.done("7", "maint", "ready");
  EXPECT_FALSE(story.node("a").work.has_value());
}

TEST(PlannedWork, BeginsWhenTheLastAnswerHasEnded) {
  EngineStory story = at_work();
  story.shows("m1", {{"a", ServerView{.idle = false}}});
  EXPECT_FALSE(work_can_begin(story.engine.state(), "a"));
  story.shows("m1", {{"a", ServerView{.idle = true}}});
  EXPECT_TRUE(work_can_begin(story.engine.state(), "a"));
}

TEST(PlannedWork, ThatIsOverWhileTheNodeIsDownPagesSomebody) {
  EngineStory story = at_work(minutes(10));
  story.all_say("a", Verdict::Down, Outcome::Refused);
  story.pass(minutes(10));
  EXPECT_EQ(story.node("a").owner, Owner::Fettle);
  for (int i = 0; i < 10; ++i) story.pass(seconds(30));
  EXPECT_FALSE(story.outbox().empty());
}

TEST(PlannedWork, GivesANodeBackToThePersonWhoHadTakenItOut) {
  EngineStory story = healthy({"a", "b", "c"});
  story.tell(command::Isolate{"a", "bob", "broken GPU"});
  story.done("7", "ready", "maint");
  story.tell(command::Maintain{.node = "a", .length = minutes(10), .by = "ann"});
  story.pass(minutes(10));
  EXPECT_EQ(story.node("a").owner, Owner::Person);
  story.pass(minutes(1));
  EXPECT_EQ(story.acted_on(kRestore), Names{}) << "bob wants it out";
}

TEST(Isolation, EndsAtItsTimeOnceTheNodeIsHealthy) {
  EngineStory story = healthy({"a", "b", "c"});
  story.tell(command::Isolate{.node = "a", .by = "ann", .length = minutes(30)});
  story.done("7", "ready", "maint");
  story.pass(minutes(29));
  EXPECT_EQ(story.acted_on(kRestore), Names{});
  EXPECT_EQ(story.engine.next_wake(), story.now + minutes(1));
  story.pass(minutes(1));
  EXPECT_EQ(story.acted_on(kRestore), Names{"a"});
  story.done("7", "maint", "ready");
  EXPECT_EQ(story.node("a").admin, Admin::InService);
}

TEST(Isolation, TakesTheEndThatWasSaidLast) {
  EngineStory story = healthy({"a", "b", "c"});
  story.tell(command::Isolate{.node = "a", .by = "ann", .length = minutes(30)});
  story.tell(command::Isolate{.node = "a", .by = "ann", .length = minutes(10)});
  story.done("7", "ready", "maint");
  EXPECT_EQ(story.node("a").out_until, story.now + minutes(10)) << "said while it was taken out";
  story.tell(command::Isolate{.node = "a", .by = "ann"});
  story.pass(minutes(60));
  EXPECT_EQ(story.acted_on(kRestore), Names{}) << "now it has none";
}

TEST(Isolation, WhoseEndIsOverForANodeInServiceNeedsNoClock) {
  EngineStory story = healthy({"a", "b", "c"});
  story.tell(command::Isolate{.node = "a", .by = "ann", .length = minutes(30)});
  story.done("7", "ready", "maint");
  story.all_say("a", Verdict::Down, Outcome::Refused);
  story.sees_servers("m1", "7", {{"a", ServerView{}}});
  ASSERT_EQ(story.node("a").owner, Owner::Person) << "somebody put it back at HAProxy itself";
  ASSERT_EQ(story.node("a").admin, Admin::InService);
  story.pass(minutes(31));
  story.pass(seconds(1));
  EXPECT_GT(story.engine.next_wake(), story.now) << "or the leader would propose without end";
}

TEST(Isolation, DuringPlannedWorkOutlastsIt) {
  EngineStory story = at_work(minutes(10));
  story.tell(command::Isolate{.node = "a", .by = "bob", .reason = "broken GPU"});
  story.pass(minutes(20));
  EXPECT_EQ(story.acted_on(kRestore), Names{});
}

TEST(Isolation, TriedAgainLastsAsLongAsItWasToLast) {
  EngineStory story = healthy({"a", "b", "c"});
  story.tell(command::Isolate{.node = "a", .by = "ann", .length = minutes(30)});
  const RunId run = story.last_run().id;
  for (int i = 0; i < 10 && !is_over(story.engine.state().runs.at(run).state); ++i) {
    story.answers(TaskState::Failed, "no such server");
    story.pass(seconds(2));
  }
  story.pass(minutes(40));
  EXPECT_TRUE(story.tell(command::Retry{.run = run, .by = "ann"}).ok);
  story.done("7", "ready", "maint");
  EXPECT_EQ(story.node("a").out_until, story.now + minutes(30));
}

TEST(APersonsLastWord, CountsWhileTheOneBeforeIsCarriedOut) {
  EngineStory story = healthy({"a", "b", "c"});
  story.tell(command::Isolate{"a", "ann", ""});
  story.tell(command::Restore{"a", "ann", ""});
  story.done("7", "ready", "maint");  // too late to stop it
  ASSERT_EQ(story.acted_on(kRestore), Names{"a"});
  story.tell(command::Isolate{"a", "ann", ""});
  story.done("7", "maint", "ready");
  story.done("7", "ready", "maint");
  EXPECT_EQ(story.node("a").admin, Admin::Isolated);
  EXPECT_EQ(story.node("a").owner, Owner::Person);
}

TEST(Isolation, ThatWasTakenBackEndsNoLaterOne) {
  EngineStory story = healthy({"a", "b", "c"});
  story.tell(command::Isolate{.node = "a", .by = "ann", .length = minutes(30)});
  story.done("7", "ready", "maint");
  story.tell(command::Restore{"a", "ann", ""});
  story.done("7", "maint", "ready");
  story.sees_servers("m1", "7", {{"a", ServerView{.admin = ServerAdmin::Maint}}});
  ASSERT_EQ(story.node("a").owner, Owner::Person) << "somebody took it out at HAProxy itself";
  story.pass(minutes(60));
  EXPECT_EQ(story.acted_on(kRestore), Names{"a"}) << "only ann's";
}

TEST(PlannedWork, ThatCannotBeginIsGivenUpAndNotTriedWithoutEnd) {
  EngineStory story = healthy({"a", "b", "c"});
  story.tell(command::Maintain{.node = "a", .by = "ann"});
  for (int i = 0; i < 20 && story.node("a").work; ++i) {
    story.answers(TaskState::Failed, "HAProxy has no server a in be_chat");
    story.pass(seconds(1));
  }
  EXPECT_FALSE(story.node("a").work);
  EXPECT_EQ(story.engine.state().runs.size(), 1U);
}

TEST(PlannedWork, ThatWaitsIsShownAndARestoreTakesItBack) {
  EngineStory story = healthy({"a", "b"});
  dies(story, "b");
  story.tell(command::Maintain{.node = "a", .by = "ann"});
  ASSERT_TRUE(story.node("a").work);
  const ClientAnswer back = story.tell(command::Restore{"a", "ann", ""});
  EXPECT_TRUE(back.ok) << back.text;
  EXPECT_FALSE(story.node("a").work);
  story.all_say("b", Verdict::Healthy);
  story.done("7", "maint", "ready");
  EXPECT_EQ(story.acted_on(kIsolate), Names{"b"});
}

TEST(PlannedWork, WaitsUntilTheLimitsAllowIt) {
  EngineStory story = healthy({"a", "b"});
  dies(story, "b");
  story.tell(command::Maintain{.node = "a", .by = "ann"});
  EXPECT_EQ(story.acted_on(kIsolate), Names{"b"}) << "a is the last node in service";
  story.all_say("b", Verdict::Healthy);
  story.done("7", "maint", "ready");
  EXPECT_EQ(story.acted_on(kIsolate), (Names{"b", "a"}));
}

TEST(Preflight, AServerThatTheDirectorLacksIsToldBeforeItsNodeDies) {
  EngineStory story = healthy({"a", "b"});
  DirectorView view{.process = "7", .seen = Index{story.index}};
  view.servers["a"].admin = ServerAdmin::Ready;
  story.tell(command::ReportDirectors{"m1", {{"chat", view}}});
  EXPECT_EQ(story.last_incident().service, "fettle");
  EXPECT_EQ(
      story.last_incident().reason,
      "could not isolate b if it died now: the load balancer on m1 has no server b in be_chat");
  story.shows("m1", {});
  EXPECT_TRUE(story.last_incident().resolved_at.has_value());
}

TEST(Directors, ThatNobodyCanAskIsOneCriticalPageAfterTenSeconds) {
  EngineStory story = healthy({"a", "b"});
  story.shows("m1", {});
  story.cannot_see("m1", "/run/haproxy/admin.sock: connection refused");
  story.pass(seconds(9));
  EXPECT_TRUE(story.outbox().empty());
  EXPECT_LE(story.engine.next_wake(), story.now + seconds(1));
  story.pass(seconds(1));
  story.pass(seconds(3));
  ASSERT_EQ(story.outbox().size(), 1U);
  const Alert& page = story.engine.state().outbox.at(story.outbox().front());
  EXPECT_EQ(page.severity, Severity::Critical);
  EXPECT_NE(page.text.find("users of chat may get errors"), std::string::npos) << page.text;
  EXPECT_FALSE(page.text.contains("does not answer")) << "it may run, and reject its configuration";
}

TEST(Directors, ThatStayAwayAreOneIncidentWhateverTheErrorSays) {
  EngineStory story = healthy({"a", "b"});
  story.shows("m1", {});
  story.cannot_see("m1", "connection refused");
  story.pass(seconds(10));
  story.pass(seconds(3));
  const IncidentId id = story.last_incident().id;
  ASSERT_TRUE(story.tell(command::Acknowledge{id, "ann", ""}).ok);
  const Names sent = story.outbox();
  story.cannot_see("m1", "no such file");
  story.pass(seconds(20));
  story.pass(seconds(3));
  EXPECT_EQ(story.outbox(), sent);
  const Incident& incident = story.engine.state().incidents.at(id);
  EXPECT_NE(incident.reason.find("no such file"), std::string::npos) << incident.reason;
  EXPECT_TRUE(incident.acknowledged.has_value());
  story.loses("m1");
  EXPECT_FALSE(story.engine.state().incidents.at(id).resolved_at) << "its host is gone, too";
}

TEST(Preflight, ADirectorThatCannotBeAskedIsToldAfterTwoSeconds) {
  EngineStory story = healthy({"a", "b"});
  story.cannot_see("m1", "/run/haproxy/admin.sock: permission denied");
  EXPECT_TRUE(story.engine.state().troubles.empty()) << "it may only restart";
  EXPECT_LE(story.engine.next_wake(), story.now + kAwayAfter);
  story.pass(kAwayAfter);
  EXPECT_EQ(story.last_incident().reason,
            "could not isolate a, b if they died now: /run/haproxy/admin.sock: permission denied "
            "(on m1)");
}

TEST(Preflight, AnAgentOwnsNoDirectorThatTheSpecDoesNotGiveIt) {
  Spec spec = story_spec({"a", "b"});
  spec.services[0].traffic.hosts.clear();
  EngineStory story(std::move(spec));
  MemberFacts agent{.name = "lb1", .incarnation = "1", .role = MemberRole::Agent};
  agent.allow["haproxy"] = {"/run/haproxy/admin.sock"};
  story.tell(command::UpdateMembers{.facts = {agent}, .lost = {}, .back = {}});
  EXPECT_TRUE(director_hosts(story.engine.state(), story.engine.state().spec.services[0]).empty());
  EXPECT_NE(story.last_incident().reason.find("add `hosts: [lb1]` to its traffic"),
            std::string::npos)
      << story.last_incident().reason;
}

TEST(Preflight, ASocketThatNoMemberMaySteerIsTold) {
  Spec spec = story_spec({"a", "b"});
  spec.services[0].traffic.hosts.clear();
  EngineStory story(std::move(spec));
  EXPECT_NE(story.last_incident().reason.find("no member may steer /run/haproxy/admin.sock"),
            std::string::npos);
}

TEST(PlannedWork, OnANodeThatIsOutAlreadyStopsItsRepair) {
  StepSpec heal = program();
  heal.retry = {.count = 2, .delay = seconds(30), .backoff_permille = 1000};
  EngineStory story =
      healthy({"a", "b", "c"}, {playbook("heal", {{.id = "out", .action = kIsolate}, heal})});
  dies(story, "b");
  story.answers(TaskState::Failed, "exit code 1");
  ASSERT_EQ(story.last_run().steps[1].state, StepState::Waiting);
  story.tell(command::Maintain{.node = "b", .by = "ann"});
  EXPECT_EQ(story.last_run().state, RunState::Cancelled);
  story.pass(minutes(1));
  EXPECT_EQ(story.acted_on(kExec).size(), 1U);
}

TEST(PlannedWork, BeginsOnlyWhenTheRepairThatItStoppedHasEnded) {
  EngineStory story =
      healthy({"a", "b", "c"}, {playbook("heal", {{.id = "out", .action = kIsolate}, program()})});
  dies(story, "b");
  story.tell(command::Maintain{.node = "b", .by = "ann"});
  story.shows("m1", {{"b", ServerView{.idle = true}}});
  EXPECT_FALSE(work_can_begin(story.engine.state(), "b"));
  story.answers(TaskState::Cancelled);
  EXPECT_TRUE(work_can_begin(story.engine.state(), "b"));
}

TEST(PlannedWork, OnANodeThatIsJustPutBackTakesItOutAgain) {
  EngineStory story = healthy({"a", "b", "c"});
  dies(story, "b");
  story.all_say("b", Verdict::Healthy);
  ASSERT_EQ(story.acted_on(kRestore), Names{"b"});
  story.tell(command::Maintain{.node = "b", .by = "ann"});
  story.shows("m1", {{"b", ServerView{.idle = true}}});
  EXPECT_FALSE(work_can_begin(story.engine.state(), "b"));
  story.done("7", "maint", "ready");  // too late to stop it
  ASSERT_EQ(story.acted_on(kIsolate), (Names{"b", "b"}));
  story.done("7", "ready", "maint");
  EXPECT_EQ(story.node("b").admin, Admin::Maintenance);
}

TEST(PlannedWork, WhoseTimeEndsWhileTheNodeLeavesDoesNotKeepItOut) {
  EngineStory story = healthy({"a", "b", "c"});
  story.tell(command::Maintain{.node = "a", .length = seconds(1), .by = "ann"});
  story.pass(seconds(2));
  EXPECT_GT(story.engine.next_wake(), story.now);
  story.done("7", "ready", "maint");
  story.pass(seconds(1));
  EXPECT_EQ(story.acted_on(kRestore), Names{"a"});
}

}  // namespace planned_test
}  // namespace fettle::core
