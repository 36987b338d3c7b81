// Stories of runs whose steps fail: what is tried again, when, and what is only told.
#include <gtest/gtest.h>

#include <set>

#include "core/repair/failures.h"
#include "tests/support/engine_story.h"

namespace fettle::core {
namespace runs_test {

using std::chrono::hours;
using std::chrono::seconds;

/// A playbook that goes on when its isolation failed.
Spec goes_on() {
  Spec spec = story_spec({"a", "b", "c"});
  spec.services[0].builtin = BuiltIn::Off;
  PlaybookSpec playbook;
  playbook.name = "out";
  playbook.mode = Mode::Enforce;
  StepSpec isolate;
  isolate.id = "switch";
  isolate.action = kIsolate;
  isolate.on_failure = OnFailure::Continue;
  StepSpec tell;
  tell.id = "tell";
  tell.action = kNotify;
  tell.input = {{"receiver", std::string("oncall")}, {"text", std::string("${node.name}")}};
  playbook.steps = {isolate, tell};
  spec.playbooks = {playbook};
  return spec;
}

std::size_t attempts(const EngineStory& story) { return story.performed.size(); }

TEST(Runs, AnIsolationThatFailedPausesTheNextRunAlsoWhenTheRunWentOn) {
  EngineStory story(goes_on());
  story.everything_is_healthy();
  story.all_say("a", Verdict::Down, Outcome::Refused);
  ASSERT_EQ(attempts(story), 1U);
  story.answers(TaskState::Failed, "no such socket");
  EXPECT_EQ(story.last_run().state, RunState::Succeeded);
  EXPECT_EQ(attempts(story), 1U) << "the next run does not follow on its heels";
  story.pass(kFailurePause - seconds(1));
  EXPECT_EQ(attempts(story), 1U);
  story.pass(seconds(1));
  EXPECT_EQ(attempts(story), 2U) << "the node is still in service: it is tried again";
}

TEST(Reflex, ADirectorThatIsAwayForHoursIsAskedEveryMinuteAndPeopleAreToldOnce) {
  EngineStory story(story_spec({"a", "b"}));
  story.everything_is_healthy();
  story.all_say("a", Verdict::Down, Outcome::Refused);
  std::set<RunId> runs;
  for (int second = 0; second < 3 * 3600; ++second) {
    if (!is_over(story.last_run().state)) story.answers(TaskState::Unreachable, "no such socket");
    runs.insert(story.last_run().id);
    story.pass(seconds(1));
  }
  EXPECT_GT(runs.size(), 150U);
  EXPECT_LE(story.last_incident().runs.size(), Bounds{}.incident_runs);
  EXPECT_EQ(story.outbox().size(), 1U);

  story.pass(kBuiltinPauseMax);
  ASSERT_FALSE(is_over(story.last_run().state));
  story.done("7", "ready", "maint");
  EXPECT_EQ(story.node("a").admin, Admin::Isolated) << "it is back, and the dead node is out";
}

TEST(Runs, WaitForHealthAsLongAsTheNodeMayTakeToStartUnlessTheStepSays) {
  Spec spec = story_spec({"a", "b", "c"});
  spec.services[0].probes[0].start_period = std::chrono::minutes(15);
  PlaybookSpec heal;
  heal.name = "heal";
  heal.mode = Mode::Enforce;
  heal.steps = {{.id = "back", .action = kWait, .timeout = Duration{0}},
                {.id = "again", .action = kWait, .timeout = std::chrono::minutes(1)}};
  spec.playbooks = {heal};
  EngineStory story(spec);
  story.everything_is_healthy();
  story.all_say("a", Verdict::Down, Outcome::Refused);
  const auto run = std::ranges::find_if(
      story.engine.state().runs, [](const auto& one) { return one.second.playbook == "heal"; });
  ASSERT_NE(run, story.engine.state().runs.end());
  EXPECT_EQ(run->second.steps[0].timeout, std::chrono::minutes(15));
  EXPECT_EQ(run->second.steps[1].timeout, std::chrono::minutes(1));
  story.done("7", "ready", "maint");  // it begins once the node is out of traffic
  EXPECT_EQ(run->second.steps[0].deadline, story.now + std::chrono::minutes(15));
}

/// The other stories must go on as before with these, so the names must truly be others.
TEST(Names, AreOthersIfTheEnvironmentSaysSo) {
  const bool renamed = std::getenv("FETTLE_RENAME") != nullptr;
  EXPECT_EQ(kIsolate != "traffic.isolate", renamed);
  EXPECT_EQ(kBuiltinIsolate != "builtin-isolate", renamed);
  EXPECT_EQ(to_string(Trouble::Blind) != "blind", renamed);
}

/// What a step says of itself and of others: which node it is for, and when it is left out.
Spec with_steps(std::vector<StepSpec> steps,
                const std::vector<std::string>& nodes = {"a", "b", "c"}) {
  Spec spec = story_spec(nodes);
  spec.services[0].max_isolated = 2;
  spec.playbooks = {{.name = "heal", .mode = Mode::Enforce, .steps = std::move(steps)}};
  return spec;
}

StepSpec program_on(const std::string& node) {
  StepSpec step{.id = "restart", .action = kExec, .node = node, .on = "m2", .timeout = hours(1)};
  step.input["command"] = std::vector<std::string>{"/opt/restart"};
  return step;
}

TEST(Steps, MayBeForAnotherNode) {
  EngineStory story(with_steps({{.id = "out", .action = kIsolate},
                                {.id = "other", .action = kIsolate, .node = "b"},
                                {.id = "wait", .action = kWait, .node = "b"},
                                {.id = "back", .action = kRestore, .node = "b"}}));
  story.everything_is_healthy();
  story.all_say("a", Verdict::Down, Outcome::Refused);
  story.done("7", "ready", "maint");
  EXPECT_EQ(story.acted_on(kIsolate), (std::vector<std::string>{"a", "b"}));
  story.done("7", "ready", "maint");
  EXPECT_EQ(story.node("b").admin, Admin::Isolated);
  EXPECT_EQ(story.acted_on(kRestore), std::vector<std::string>{"b"}) << "it is healthy";
  story.done("7", "maint", "ready");
  EXPECT_EQ(story.node("b").admin, Admin::InService);
  EXPECT_EQ(story.node("a").admin, Admin::Isolated) << "and the sick one stays out";
  EXPECT_EQ(story.last_run().state, RunState::Succeeded);
}

TEST(Steps, ForAnotherNodeKeepToItsLimits) {
  Spec spec = with_steps({{.id = "out", .action = kIsolate},
                          {.id = "other", .action = kIsolate, .node = "b", .timeout = hours(1)}});
  spec.services[0].max_isolated = 1;
  EngineStory story(spec);
  story.everything_is_healthy();
  story.all_say("a", Verdict::Down, Outcome::Refused);
  story.done("7", "ready", "maint");
  EXPECT_EQ(story.acted_on(kIsolate), std::vector<std::string>{"a"});
  EXPECT_EQ(story.last_run().steps[1].reason,
            "max_isolated: a is out of traffic already, and at most 1 may be");
}

TEST(Steps, EndWithTheNodeThatTheyAreFor) {
  EngineStory story(with_steps({{.id = "out", .action = kIsolate},
                                {.id = "wait", .action = kWait, .node = "b", .timeout = hours(1)},
                                {.id = "more", .action = kWait, .node = "c"}}));
  story.everything_is_healthy();
  story.all_say("b", Verdict::Degraded, Outcome::Slow);
  story.all_say("a", Verdict::Down, Outcome::Refused);
  story.done("7", "ready", "maint");
  const RunId run = story.last_run().id;
  ASSERT_EQ(story.last_run().steps[1].state, StepState::Waiting);
  Spec without = story.engine.state().spec;
  std::erase_if(without.services[0].nodes, [](const NodeSpec& one) { return one.name == "b"; });
  std::erase_if(without.playbooks[0].steps, [](const StepSpec& one) { return one.node == "b"; });
  ASSERT_TRUE(
      story
          .tell(command::ApplySpec{
              .spec = without, .any_base = true, .removal = command::Removal::Prune, .by = "test"})
          .ok);
  EXPECT_EQ(story.engine.state().runs.at(run).reason, "b is not in the spec any more");
}

TEST(Steps, AreLeftOutUnlessTheirConditionHolds) {
  EngineStory story(
      with_steps({{.id = "one", .action = kIsolate, .when = "service.healthy >= 3"},
                  {.id = "two", .action = kIsolate, .when = "service.healthy == 2"}}));
  story.everything_is_healthy();
  story.all_say("a", Verdict::Down, Outcome::Refused);
  EXPECT_EQ(story.last_run().steps[0].state, StepState::Skipped);
  EXPECT_EQ(story.last_run().steps[0].reason, "`service.healthy >= 3` does not hold");
  EXPECT_EQ(story.last_run().steps[1].state, StepState::Running);
}

TEST(Playbooks, ArePassedOverUnlessTheirConditionsHold) {
  Spec spec = with_steps({{.id = "out", .action = kIsolate}});
  spec.playbooks[0].conditions = {"true", "node.zone == 'az1'"};
  EngineStory story(spec);
  story.everything_is_healthy();
  story.all_say("a", Verdict::Down, Outcome::Refused);
  EXPECT_EQ(story.last_run().playbook, kBuiltinIsolate) << "the node leaves all the same";
  EXPECT_EQ(plan_for(story.engine.state(), "a").unmet,
            std::vector<std::string>{"heal: `node.zone == 'az1'` does not hold"});
}

/// A kind that nobody has yet: it restarts what it is for, or its whole host.
EngineStory restarting(bool whole_host, std::uint32_t max_isolated) {
  Spec spec = with_steps({{.id = "restart", .action = "restart", .on = "m2"}});
  spec.playbooks[0].trigger.verdict = Trigger::Degraded;
  spec.services[0].max_isolated = max_isolated;
  for (NodeSpec& node : spec.services[0].nodes) node.host = node.name == "c" ? "m3" : "m2";
  std::vector<KindSpec> kinds = story_actions();
  kinds.push_back({.name = "restart", .means = {.lowers = true, .whole_host = whole_host}});
  EngineStory story(spec, {"m1", "m2", "m3"}, EngineStory::level, kinds);
  story.everything_is_healthy();
  return story;
}

TEST(WhatLowersCapacity, KeepsToTheLimitsOfAnIsolation) {
  EngineStory story = restarting(false, 1);
  story.all_say("a", Verdict::Degraded, Outcome::Slow);
  EXPECT_EQ(story.performed.back().action, "restart");
  story.all_say("b", Verdict::Degraded, Outcome::Slow);
  EXPECT_EQ(story.last_run().node, "b");
  EXPECT_EQ(story.last_run().steps[0].state, StepState::Waiting);
  EXPECT_EQ(story.last_run().steps[0].reason,
            "max_isolated: a is out of traffic already, and at most 1 may be");
  story.answers(TaskState::Done);
  EXPECT_EQ(story.last_run().steps[0].state, StepState::Running);
}

TEST(WhatLowersCapacity, OfAWholeHostCountsEveryNodeThere) {
  EngineStory few = restarting(true, 1);
  few.all_say("a", Verdict::Degraded, Outcome::Slow);
  EXPECT_TRUE(few.performed.empty()) << "b is on the same host: two would leave at once";
  EngineStory story = restarting(true, 2);
  story.all_say("a", Verdict::Degraded, Outcome::Slow);
  ASSERT_EQ(story.performed.size(), 1U);
  EXPECT_TRUE(is_out(story.engine.state(), "b"));
  EXPECT_FALSE(is_out(story.engine.state(), "c"));
}

TEST(WhatLowersCapacity, IsAlsoAProgramForANodeThatMayServe) {
  Spec spec = with_steps({{.id = "out", .action = kIsolate}, program_on("b")});
  spec.services[0].max_isolated = 1;
  EngineStory story(spec);
  story.everything_is_healthy();
  story.all_say("a", Verdict::Down, Outcome::Refused);
  story.done("7", "ready", "maint");
  EXPECT_EQ(story.last_run().steps[1].state, StepState::Waiting) << "it may stop the second server";
}

/// A repair of `a` that also takes `b` out of traffic, and then goes on with `a`.
EngineStory with_help_of_b() {
  EngineStory story(with_steps({{.id = "out", .action = kIsolate},
                                {.id = "other", .action = kIsolate, .node = "b"},
                                {.id = "wait", .action = kWait, .timeout = hours(1)}}));
  story.everything_is_healthy();
  story.all_say("a", Verdict::Down, Outcome::Refused);
  story.done("7", "ready", "maint");
  story.done("7", "ready", "maint");
  return story;
}

TEST(Steps, KeepWhatTheyTookOutUntilTheirRunEnds) {
  EngineStory story = with_help_of_b();
  ASSERT_EQ(story.last_run().steps[2].state, StepState::Waiting);
  story.pass(std::chrono::minutes(5));
  EXPECT_EQ(story.acted_on(kRestore), std::vector<std::string>{}) << "though b is healthy";
  story.all_say("a", Verdict::Healthy);
  EXPECT_EQ(story.acted_on(kRestore).size(), 2U) << "now both return";
}

TEST(Steps, GiveBackAHealthyNodeIfNobodyElseServes) {
  EngineStory story = with_help_of_b();
  story.all_say("c", Verdict::Down, Outcome::Refused);
  EXPECT_EQ(story.acted_on(kRestore), std::vector<std::string>{"b"}) << "a is still repaired";
}

TEST(Steps, ForAnotherNodeWaitForItsOwnRepair) {
  Spec spec = with_steps(
      {{.id = "out", .action = kIsolate}, {.id = "wait", .action = kWait, .timeout = hours(1)}},
      {"a", "b", "c", "d", "e"});
  StepSpec restart = program_on("a");
  restart.timeout = seconds(20);
  spec.playbooks.push_back({.name = "help",
                            .mode = Mode::Enforce,
                            .priority = 1,
                            .conditions = {"node.name == 'c'"},
                            .steps = {{.id = "out", .action = kIsolate}, restart}});
  EngineStory story(spec);
  MemberFacts facts = story.engine.state().members.at("m2");
  facts.allow["exec"] = {"/opt/*"};
  story.meets(facts);
  story.everything_is_healthy();
  story.all_say("a", Verdict::Down, Outcome::Refused);
  story.done("7", "ready", "maint");
  story.all_say("c", Verdict::Down, Outcome::Refused);
  story.done("7", "ready", "maint");
  const auto& help = story.last_run();
  ASSERT_EQ(help.playbook, "help") << testing::PrintToString(story.held_by("c"));
  EXPECT_EQ(help.step, 1U);
  EXPECT_EQ(help.steps[1].attempt, 0U) << "the repair of a comes first";
  story.pass(seconds(20));
  EXPECT_EQ(help.steps[1].reason, "another run was at a for 20s");
}

TEST(Steps, ThatOnlyWaitForAnotherNodeLeaveItsRepairAlone) {
  Spec spec = with_steps(
      {{.id = "out", .action = kIsolate}, {.id = "wait", .action = kWait, .timeout = hours(1)}},
      {"a", "b", "c", "d", "e"});
  spec.playbooks.push_back(
      {.name = "after-b",
       .mode = Mode::Enforce,
       .priority = 1,
       .conditions = {"node.name == 'a'"},
       .steps = {{.id = "out", .action = kIsolate},
                 {.id = "wait", .action = kWait, .node = "b", .timeout = hours(2)}}});
  EngineStory story(spec);
  story.everything_is_healthy();
  story.all_say("b", Verdict::Degraded, Outcome::Slow);
  story.all_say("a", Verdict::Down, Outcome::Refused);
  const RunId waits = story.last_run().id;
  story.done("7", "ready", "maint");
  story.all_say("b", Verdict::Down, Outcome::Refused);
  EXPECT_EQ(story.last_run().playbook, "heal");
  EXPECT_EQ(story.last_run().node, "b");
  story.done("7", "ready", "maint");
  EXPECT_EQ(story.last_run().steps[1].state, StepState::Waiting) << "it goes on by itself";
  story.all_say("b", Verdict::Healthy);
  EXPECT_EQ(story.engine.state().runs.at(waits).state, RunState::Succeeded);
}

/// The same, and a second service `talk` with the nodes x and y.
EngineStory beside_another_service(std::vector<StepSpec> steps) {
  Spec spec = with_steps(std::move(steps));
  ServiceSpec talk = spec.services[0];
  talk.name = "talk";
  talk.nodes = {talk.nodes[0], talk.nodes[1]};
  talk.nodes[0].name = talk.nodes[0].server = "x";
  talk.nodes[1].name = talk.nodes[1].server = "y";
  spec.services.push_back(talk);
  spec.playbooks[0].trigger.services = {"chat"};
  EngineStory story(spec);
  story.everything_is_healthy();
  return story;
}

TEST(Steps, ForANodeOfAnotherServiceGiveItBackWhenTheirRunEnds) {
  EngineStory story =
      beside_another_service({{.id = "out", .action = kIsolate},
                              {.id = "other", .action = kIsolate, .node = "x"},
                              {.id = "wait", .action = kWait, .timeout = hours(1)}});
  story.all_say("a", Verdict::Down, Outcome::Refused);
  story.done("7", "ready", "maint");
  story.done("7", "ready", "maint");
  ASSERT_EQ(story.node("x").admin, Admin::Isolated);
  story.all_say("a", Verdict::Healthy);
  EXPECT_EQ(std::ranges::count(story.acted_on(kRestore), "x"), 1);
}

TEST(Steps, ThatWaitForAnotherServiceSeeItRecover) {
  EngineStory story =
      beside_another_service({{.id = "out", .action = kIsolate},
                              {.id = "wait", .action = kWait, .node = "x", .timeout = hours(1)}});
  story.all_say("x", Verdict::Degraded, Outcome::Slow);
  story.all_say("a", Verdict::Down, Outcome::Refused);
  story.done("7", "ready", "maint");
  ASSERT_EQ(story.last_run().steps[1].state, StepState::Waiting);
  story.all_say("x", Verdict::Healthy);
  EXPECT_EQ(story.last_run().state, RunState::Succeeded);
}

TEST(Steps, EndOnlyWithARelapseOfTheNodeThatTheyPutBack) {
  EngineStory story(
      with_steps({{.id = "out", .action = kIsolate},
                  {.id = "wait", .action = kWait, .timeout = hours(1)},
                  {.id = "back", .action = kRestore},
                  {.id = "other", .action = kWait, .node = "b", .timeout = hours(1)}}));
  story.everything_is_healthy();
  story.all_say("b", Verdict::Degraded, Outcome::Slow);
  story.all_say("a", Verdict::Down, Outcome::Refused);
  const RunId run = story.last_run().id;
  story.done("7", "ready", "maint");
  story.all_say("a", Verdict::Healthy);
  story.done("7", "maint", "ready");
  ASSERT_EQ(story.engine.state().runs.at(run).step, 3U);
  story.all_say("b", Verdict::Down, Outcome::Refused);
  EXPECT_FALSE(is_over(story.engine.state().runs.at(run).state)) << "a has not relapsed";
}

}  // namespace runs_test
}  // namespace fettle::core
