// `fettle restart`: a planned restart loses no answer, keeps to the limits and pages nobody.
// Stories of docs/dev/rules.md; they run against planted defects too (tests/sim/mutants).
#include <gtest/gtest.h>

#include "core/health/troubles.h"
#include "core/repair/maintenance.h"
#include "tests/support/unit_story.h"

namespace fettle::core {
namespace restart_test {

using std::chrono::minutes;
using std::chrono::seconds;

EngineStory ordered(const Names& names, const Names& nodes = {"a", "b", "c"}) {
  EngineStory story = units_healthy(unit_spec(nodes));
  const ClientAnswer answer = story.tell(command::Restart{names, false, "ann", "new driver"});
  EXPECT_TRUE(answer.ok) << answer.text;
  return story;
}

void has_no_request_left(EngineStory& story, const std::string& node) {
  story.shows("m1", {{node, ServerView{.idle = true}}});
}

/// From its isolation to its return.
void is_restarted(EngineStory& story, const std::string& node) {
  ASSERT_EQ(story.acted_on(kIsolate).back(), node);
  story.done("7", "ready", "maint");
  has_no_request_left(story, node);
  ASSERT_EQ(units_of(story, kRestartUnit).back(), node + ".service");
  story.pass(seconds(1));
  story.all_say(node, Verdict::Down, Outcome::Refused);
  story.answers(TaskState::Done, "started");
  story.all_say(node, Verdict::Healthy);
  ASSERT_EQ(story.acted_on(kRestore).back(), node);
  story.done("7", "maint", "ready");
}

TEST(Restart, OfANodeThatMightNotStartAgainNeedsForce) {
  EngineStory story = units_healthy(unit_spec({"a", "b", "c"}));
  loses_its_model(story, "a");
  EXPECT_TRUE(story.last_incident().reason.contains("the model /m is missing"));
  const ClientAnswer refusal = story.tell(command::Restart{{"chat"}, false, "ann", ""});
  EXPECT_FALSE(refusal.ok);
  EXPECT_TRUE(refusal.text.contains("the model /m is missing")) << refusal.text;
  const ClientAnswer forced = story.tell(command::Restart{{"a"}, true, "ann", ""});
  EXPECT_TRUE(forced.ok && forced.text.contains("the model /m is missing")) << forced.text;
  is_restarted(story, "a");
}

TEST(Restart, EndsIfAnObstacleAppearsDuringTheDrain) {
  EngineStory story = ordered({"a"});
  story.done("7", "ready", "maint");
  loses_its_model(story, "a");
  has_no_request_left(story, "a");
  story.pass(minutes(1));
  EXPECT_EQ(units_of(story, kRestartUnit), Names{});
  EXPECT_EQ(story.acted_on(kRestore), Names{"a"});
}

TEST(Restart, OfANodeThatIsDownIgnoresObstacles) {
  EngineStory story = units_healthy(unit_spec({"a", "b", "c"}));
  loses_its_model(story, "a");
  dies(story, "a");
  EXPECT_TRUE(story.tell(command::Restart{{"a"}, false, "ann", ""}).ok);
}

TEST(Restart, TakesOneNodeAfterTheOtherAndPagesNobody) {
  EngineStory story = ordered({"chat"});
  for (const char* node : {"a", "b", "c"}) is_restarted(story, node);
  EXPECT_EQ(story.last_run().state, RunState::Succeeded) << story.last_run().reason;
  EXPECT_EQ(units_of(story, kRestartUnit), (Names{"a.service", "b.service", "c.service"}));
  for (int i = 0; i < 10; ++i) story.pass(minutes(1));
  EXPECT_TRUE(story.due_alerts.empty());
  for (const char* node : {"a", "b", "c"}) EXPECT_EQ(story.node(node).admin, Admin::InService);
}

TEST(Restart, BeginsWhenTheLastAnswerHasEnded) {
  EngineStory story = ordered({"a"});
  story.done("7", "ready", "maint");
  story.shows("m1", {{"a", ServerView{.idle = false}}});
  story.pass(minutes(4));
  EXPECT_EQ(units_of(story, kRestartUnit), Names{});
  has_no_request_left(story, "a");
  EXPECT_EQ(units_of(story, kRestartUnit), Names{"a.service"});
}

TEST(Restart, AsksAPersonBeforeItCutsAnAnswer) {
  EngineStory story = ordered({"a"});
  story.done("7", "ready", "maint");
  story.pass(minutes(5));
  const RunId run = story.last_run().id;
  EXPECT_EQ(story.last_run().awaits, Awaits::Resume);
  EXPECT_EQ(story.last_run().reason, "a still responds to requests after 5m");
  story.pass(minutes(30));
  EXPECT_EQ(units_of(story, kRestartUnit), Names{});
  EXPECT_FALSE(story.tell(command::Proceed{run, Awaits::Approval, "ann", ""}).ok);
  EXPECT_TRUE(story.tell(command::Proceed{run, Awaits::Resume, "ann", ""}).ok);
  EXPECT_EQ(units_of(story, kRestartUnit), Names{"a.service"});
}

TEST(Restart, ThatIsStoppedGivesTheTrafficBack) {
  EngineStory story = ordered({"a"});
  story.done("7", "ready", "maint");
  story.tell(command::Cancel{story.last_run().id, "ann", ""});
  EXPECT_EQ(story.acted_on(kRestore), Names{"a"});
}

TEST(Restart, WaitsForTheLimitsForAsLongAsThatTakes) {
  EngineStory story = units_healthy(unit_spec({"a", "b", "c"}));
  story.tell(command::Isolate{"b", "bob", "broken"});
  story.done("7", "ready", "maint");
  story.tell(command::Restart{{"a"}, false, "ann", ""});
  story.pass(minutes(60));
  EXPECT_EQ(story.acted_on(kIsolate), Names{"b"});
  EXPECT_EQ(story.last_run().steps[0].state, StepState::Waiting);
  EXPECT_TRUE(why_not_isolate(story.engine.state(), "c").size() == 1) << "only for b";
  story.tell(command::Restore{"b", "bob", ""});
  story.done("7", "maint", "ready");
  EXPECT_EQ(story.acted_on(kIsolate), (Names{"b", "a"}));
}

TEST(Restart, TakesNoOldVerdictForTheNewProcess) {
  EngineStory story = ordered({"a"});
  story.done("7", "ready", "maint");
  has_no_request_left(story, "a");
  story.pass(seconds(1));
  story.answers(TaskState::Done, "started");
  EXPECT_EQ(story.acted_on(kRestore), Names{}) << "nobody has looked at the new process yet";
  story.pass(kWellFor);
  EXPECT_EQ(story.acted_on(kRestore), Names{"a"}) << "it stayed healthy, so it is";
}

TEST(Restart, OfAPlaybookThatStopsAndStartsTakesNoOldVerdictEither) {
  Spec spec = unit_spec({"a", "b", "c"});
  spec.playbooks = {playbook("renew", {{.id = "out", .action = kIsolate},
                                       {.id = "stop", .action = kStopUnit},
                                       {.id = "start", .action = kStartUnit},
                                       {.id = "back", .action = kWait, .timeout = minutes(5)}})};
  spec.playbooks[0].trigger.verdict = Trigger::Manual;
  EngineStory story = units_healthy(std::move(spec));
  story.tell(command::RunPlaybook{"renew", "a", "ann", ""});
  const RunId run = story.last_run().id;
  story.done("7", "ready", "maint");
  has_no_request_left(story, "a");
  story.answers(TaskState::Done, "stopped");
  story.answers(TaskState::Done, "started");
  EXPECT_EQ(story.engine.state().runs.at(run).step, 3U) << "nobody has looked at the new process";
  story.pass(kWellFor);
  EXPECT_EQ(story.engine.state().runs.at(run).state, RunState::Succeeded);
}

TEST(Restart, GivesTheTrafficBackOnceTheObserversHaveLookedAgain) {
  EngineStory story = ordered({"a"});
  story.done("7", "ready", "maint");
  has_no_request_left(story, "a");
  story.pass(seconds(1));
  story.answers(TaskState::Done, "started");
  Spec spec = story.engine.state().spec;
  spec.services[0].probes[0].interval = seconds(1);
  story.tell(command::ApplySpec{.spec = std::move(spec), .by = "bob"});
  story.pass(kWellFor);
  EXPECT_EQ(story.acted_on(kRestore), Names{}) << "by the new spec nobody has looked";
  EXPECT_EQ(story.last_run().state, RunState::Running) << story.last_run().reason;
  story.all_say("a", Verdict::Healthy);
  story.pass(seconds(1));
  EXPECT_EQ(story.acted_on(kRestore), Names{"a"});
}

TEST(Restart, ThatFailsStopsThereAndPagesSomebody) {
  EngineStory story = ordered({"a", "b"});
  story.done("7", "ready", "maint");
  has_no_request_left(story, "a");
  story.all_say("a", Verdict::Down, Outcome::Refused);
  story.answers(TaskState::Failed, "a.service ended while it started: exit code 2");
  const auto& runs = story.engine.state().runs;
  const auto planned =
      std::ranges::find_if(runs, [](const auto& one) { return one.second.planned; });
  EXPECT_EQ(planned->second.state, RunState::Failed);
  EXPECT_EQ(story.acted_on(kIsolate), Names{"a"}) << "b is left alone";
  for (int i = 0; i < 10; ++i) story.pass(minutes(1));
  EXPECT_FALSE(story.due_alerts.empty());
}

TEST(Restart, NeverTakesTheLastNodeOutUnlessAPersonInsists) {
  EngineStory story = units_healthy(unit_spec({"a", "b"}));
  dies(story, "b");
  story.tell(command::Restart{{"a"}, false, "ann", ""});
  story.pass(minutes(30));
  EXPECT_EQ(story.acted_on(kIsolate), Names{"b"});
  const auto run = story.last_run();
  EXPECT_TRUE(run.planned);
  EXPECT_EQ(run.steps[0].state, StepState::Waiting);
  story.tell(command::Cancel{run.id, "ann", ""});
  EXPECT_TRUE(story.tell(command::Restart{{"a"}, true, "ann", ""}).ok);
  EXPECT_EQ(story.acted_on(kIsolate), (Names{"b", "a"}));
}

TEST(Restart, OfADeadLastNodeIsDoneWhereItIs) {
  for (const Outcome cause : {Outcome::Refused, Outcome::Timeout}) {
    Spec spec = unit_spec({"a"});
    spec.services[0].builtin = BuiltIn::Isolate;
    EngineStory story = units_healthy(spec);
    story.all_say("a", Verdict::Down, cause);
    ASSERT_TRUE(story.tell(command::Restart{{"a"}, false, "ann", ""}).ok);
    if (cause == Outcome::Timeout) {
      EXPECT_EQ(units_of(story, kRestartUnit), Names{}) << "it may be writing a response";
      continue;
    }
    ASSERT_EQ(units_of(story, kRestartUnit), Names{"a.service"});
    story.pass(seconds(1));
    story.answers(TaskState::Done, "started");
    story.all_say("a", Verdict::Healthy);
    EXPECT_EQ(story.last_run().state, RunState::Succeeded) << story.last_run().reason;
    EXPECT_EQ(story.acted_on(kIsolate), Names{});
  }
}

TEST(Restart, LeavesANodeAloneThatIsInTrafficAgain) {
  EngineStory story = ordered({"a"});
  story.done("7", "ready", "maint");
  story.tell(command::Restore{"a", "bob", "I need it"});
  story.done("7", "maint", "ready");
  story.pass(minutes(1));
  EXPECT_EQ(units_of(story, kRestartUnit), Names{});
  EXPECT_EQ(story.node("a").admin, Admin::InService);
}

TEST(Restart, GivesANodeBackThatIsNeeded) {
  EngineStory story = ordered({"a"}, {"a", "b"});
  story.done("7", "ready", "maint");
  story.pass(minutes(5));  // it asks a person now, and nobody answers
  story.all_say("b", Verdict::Down, Outcome::Refused);
  EXPECT_EQ(story.acted_on(kRestore), Names{"a"});
}

TEST(Restart, ThatNobodyAnswersEndsAfterAnHour) {
  EngineStory story = ordered({"a"});
  story.done("7", "ready", "maint");
  story.pass(minutes(5));
  story.pass(minutes(59));
  EXPECT_EQ(story.acted_on(kRestore), Names{});
  story.pass(minutes(1));
  EXPECT_EQ(story.acted_on(kRestore), Names{"a"});
}

TEST(Restart, OfOneNodeHoldsBackNothingForTheOthers) {
  EngineStory story = ordered({"a", "b"});
  is_restarted(story, "a");
  ASSERT_EQ(story.acted_on(kIsolate).back(), "b");
  story.done("7", "ready", "maint");
  story.requests_fail("a");
  story.all_say("a", Verdict::Down, Outcome::Refused);
  EXPECT_EQ(story.acted_on(kIsolate).back(), "a") << "it is done with a";
}

TEST(Restart, TakesNodesOfOneUnitOutTogether) {
  Spec spec = unit_spec({"a", "b", "c", "d"});
  spec.services[0].max_isolated = 2;
  spec.services[0].nodes[1].unit = "a.service";
  EngineStory story = units_healthy(spec);
  story.tell(command::Restart{{"a"}, false, "ann", ""});
  story.done("7", "ready", "maint");
  story.done("7", "ready", "maint");
  EXPECT_EQ(story.acted_on(kIsolate), (Names{"a", "b"}));
  story.shows("m1", {{"a", ServerView{.idle = true}}, {"b", ServerView{.idle = false}}});
  EXPECT_EQ(units_of(story, kRestartUnit), Names{}) << "b still answers somebody";
  story.shows("m1", {{"a", ServerView{.idle = true}}, {"b", ServerView{.idle = true}}});
  EXPECT_EQ(units_of(story, kRestartUnit), Names{"a.service"});
}

TEST(Restart, KeepsANodeOutThatAReloadOfTheDirectorPutBack) {
  EngineStory story = ordered({"a"});
  story.done("7", "ready", "maint");
  story.sees("m1", "8",
             {{"a", ServerAdmin::Ready}, {"b", ServerAdmin::Ready}, {"c", ServerAdmin::Ready}});
  EXPECT_EQ(story.acted_on(kIsolate), (Names{"a", "a"}));
  is_done(story, kIsolate, "a");
  has_no_request_left(story, "a");
  EXPECT_EQ(units_of(story, kRestartUnit), Names{"a.service"});
  story.pass(seconds(1));
  story.all_say("a", Verdict::Down, Outcome::Refused);
  story.answers(TaskState::Done, "started");
  story.all_say("a", Verdict::Healthy);
  EXPECT_EQ(story.acted_on(kRestore), Names{"a"}) << "it is still this restart's to return";
}

TEST(Restart, OfAUnitEndsIfOneOfItsNodesIsInTrafficAgain) {
  for (const std::string back : {"a", "b"}) {
    const std::string other = back == "a" ? "b" : "a";
    Spec spec = unit_spec({"a", "b", "c", "d"});
    spec.services[0].max_isolated = 2;
    spec.services[0].nodes[1].unit = "a.service";
    EngineStory story = units_healthy(spec);
    story.tell(command::Restart{{"a"}, false, "ann", ""});
    is_done(story, kIsolate, "a");
    is_done(story, kIsolate, "b");
    story.shows("m1", {{back, ServerView{.idle = true}}, {other, ServerView{.idle = false}}});
    story.tell(command::Restore{back, "bob", "I need it"});
    is_done(story, kRestore, back);
    story.shows("m1", {{other, ServerView{.idle = true}}});
    EXPECT_EQ(units_of(story, kRestartUnit), Names{}) << back << " answers";
    EXPECT_EQ(story.acted_on(kRestore), (Names{back, other}));
  }
}

TEST(Restart, OfAUnitThatAnotherServiceSharesIsAskedForTwice) {
  Spec spec = unit_spec({"a", "b", "c"});
  ServiceSpec watched = spec.services[0];
  watched.name = "embed";
  watched.traffic = {};
  watched.nodes.resize(1);
  watched.nodes[0].name = "x";
  spec.services.push_back(watched);
  EngineStory story = units_healthy(spec);
  EXPECT_EQ(story.tell(command::Restart{{"a"}, false, "ann", ""}).text,
            "a and x are the same unit on one host. Fettle does not steer the traffic of x, so a "
            "restart cuts its responses. To do it all the same: " +
                std::string(EngineStory::level < kGateStopTable ? "--force"
                                                                : "--cut-requests, or --force"));
  EXPECT_TRUE(story.tell(command::Restart{{"a"}, true, "ann", ""}).ok);
}

TEST(Restart, ThatIsTriedAgainTakesTheNodeOutOfTrafficAgain) {
  EngineStory story = ordered({"a"});
  const RunId first = story.last_run().id;
  story.done("7", "ready", "maint");
  has_no_request_left(story, "a");
  story.answers(TaskState::Failed, "a.service does not stop");
  is_done(story, kRestore, "a");
  ASSERT_EQ(story.node("a").admin, Admin::InService);
  ASSERT_TRUE(story.tell(command::Retry{first, "ann", ""}).ok);
  EXPECT_EQ(story.acted_on(kIsolate), (Names{"a", "a"}));
  is_done(story, kIsolate, "a");
  story.shows("m1", {{"a", ServerView{.idle = false}}});
  EXPECT_EQ(units_of(story, kRestartUnit), Names{"a.service"}) << "it still answers";
  has_no_request_left(story, "a");
  EXPECT_EQ(units_of(story, kRestartUnit), (Names{"a.service", "a.service"}));
}

TEST(Restart, OfANodeThatAPersonTakesOutMeanwhileLeavesItOut) {
  EngineStory story = ordered({"a"});
  story.done("7", "ready", "maint");
  story.tell(command::Isolate{"a", "bob", "I look at it"});
  has_no_request_left(story, "a");
  story.pass(seconds(1));
  story.all_say("a", Verdict::Down, Outcome::Refused);
  story.answers(TaskState::Done, "started");
  story.all_say("a", Verdict::Healthy);
  EXPECT_EQ(story.acted_on(kRestore), Names{});
  EXPECT_EQ(story.node("a").owner, Owner::Person);
}

TEST(Restart, OfANodeThatAPersonKeepsOutLeavesItOut) {
  EngineStory story = units_healthy(unit_spec({"a", "b", "c"}));
  story.tell(command::Isolate{"a", "bob", "new disk"});
  story.done("7", "ready", "maint");
  has_no_request_left(story, "a");
  story.tell(command::Restart{{"a"}, false, "bob", ""});
  EXPECT_EQ(units_of(story, kRestartUnit), Names{"a.service"});
  story.pass(seconds(1));
  story.all_say("a", Verdict::Down, Outcome::Refused);
  story.answers(TaskState::Done, "started");
  story.all_say("a", Verdict::Healthy);
  EXPECT_EQ(story.last_run().state, RunState::Succeeded);
  EXPECT_EQ(story.acted_on(kRestore), Names{});
  EXPECT_EQ(story.node("a").owner, Owner::Person);
}

TEST(Restart, SaysWhyItCannotBegin) {
  EngineStory story = units_healthy(unit_spec({"a", "b"}), {"b.service"});
  const auto said = [&](const Names& names) {
    return story.tell(command::Restart{names, false, "ann", ""}).text;
  };
  EXPECT_EQ(said({"a"}),
            "the allow-list of m2 does not hold a.service: add it there, as allow: "
            "{units: [\"a.service\"]}");
  EXPECT_EQ(said({"nobody"}), "no node and no service named nobody");
  EXPECT_EQ(said({"b"}), "run 1");
  EXPECT_EQ(said({"b"}), "run 1 restarts b already. To stop it: fettle cancel 1");
}

TEST(Restart, ThatItsHostDoesNotAllowIsToldBeforeItIsNeeded) {
  EngineStory story = units_healthy(unit_spec({"a"}), {"other.service"});
  EXPECT_EQ(story.last_incident().service, kOwnService);
  EXPECT_EQ(story.last_incident().reason.substr(0, 67),
            "could not restart a if it died now: the allow-list of m2 does not h");
  MemberFacts facts = story.engine.state().members.at("m2");
  facts.allow["units"] = {"a.service"};
  story.meets(facts);
  EXPECT_TRUE(story.last_incident().resolved_at);
}

TEST(Restart, OfAContainerNeedsItsOwnEntryInTheAllowList) {
  Spec spec = unit_spec({"a", "b", "c"});
  spec.services[0].nodes[0].unit = "container/llm/a";
  EngineStory story = units_healthy(spec, {"*", "*/*/*"});
  const command::Restart order{{"a"}, false, "ann", ""};
  EXPECT_TRUE(story.tell(order).text.contains(R"(allow: {containers: ["llm/a"]})"));
  MemberFacts facts = story.engine.state().members.at("m2");
  facts.allow["containers"] = {"llm/*"};
  story.meets(facts);
  ASSERT_TRUE(story.tell(order).ok);
  story.done("7", "ready", "maint");
  has_no_request_left(story, "a");
  EXPECT_EQ(units_of(story, kRestartUnit), Names{"container/llm/a"});
}

TEST(Restart, OfANodeThatAPersonTakesOutWhileItIsPutBackLeavesItOut) {
  EngineStory story = ordered({"a"});
  story.done("7", "ready", "maint");
  has_no_request_left(story, "a");
  story.pass(seconds(1));
  story.answers(TaskState::Done, "started");
  story.pass(kWellFor);
  ASSERT_EQ(story.acted_on(kRestore), Names{"a"});
  ASSERT_TRUE(story.tell(command::Isolate{"a", "bob", "I look at it"}).ok);
  story.done("7", "maint", "ready");  // too late to stop it
  ASSERT_EQ(story.acted_on(kIsolate), (Names{"a", "a"}));
  story.done("7", "ready", "maint");
  EXPECT_TRUE(kept_out_by_person(story.node("a")));
}

}  // namespace restart_test
}  // namespace fettle::core
