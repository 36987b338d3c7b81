// How often playbooks are tried, in which order, and which ask a person first. Stories of
// docs/dev/rules.md; they run against planted defects too (tests/sim/mutants).
#include <gtest/gtest.h>

#include "base/bytes.h"
#include "core/repair/failures.h"
#include "core/state/codec.h"
#include "tests/support/told_story.h"
#include "tests/support/unit_story.h"

namespace fettle::core {
namespace rungs_test {

using std::chrono::hours;
using std::chrono::minutes;
using std::chrono::seconds;

/// The playbooks that ran for `a`, the oldest first; not Fettle's own.
Names ran(const EngineStory& story) {
  Names names;
  for (const auto& [id, run] : story.engine.state().runs) {
    if (run.origin == Origin::File) names.push_back(run.playbook);
  }
  return names;
}

/// Five nodes, of which three may be out at once.
EngineStory roomy(PlaybookSpec playbook) {
  Spec spec = story_spec({"a", "b", "c", "d", "e"});
  spec.services[0].max_isolated = 3;
  spec.playbooks = {std::move(playbook)};
  return units_healthy(std::move(spec));
}

PlaybookSpec rung(const std::string& name, std::int32_t priority, std::uint32_t attempts) {
  PlaybookSpec one = playbook(name, {program()});
  one.priority = priority;
  one.limits = {.max_attempts = attempts, .window = hours(24)};
  return one;
}

TEST(Rungs, AreTakenOneAfterTheOtherAsEachIsUsedUp) {
  EngineStory story = healthy({"a", "b", "c"}, {rung("restart", 20, 2), rung("reset", 10, 1)});
  dies(story, "a");
  for (int i = 0; i < 200; ++i) {
    if (!is_over(story.last_run().state)) story.answers(TaskState::Failed, "no");
    story.pass(seconds(30));
  }
  EXPECT_EQ(ran(story), (Names{"restart", "restart", "reset"}));
  story.pass(hours(24));
  EXPECT_EQ(ran(story).size(), 4U) << "a day later the first may be tried again";
}

TEST(Rungs, MayBeUsedUpForAllNodesOfAServiceTogether) {
  PlaybookSpec once = rung("once", 10, 1);
  once.limits.group = "service";
  EngineStory story = roomy(once);
  dies(story, "a");
  story.answers(TaskState::Done);
  story.all_say("b", Verdict::Down, Outcome::Refused);
  is_done(story, kIsolate, "b");
  EXPECT_EQ(ran(story), Names{"once"});
  story.pass(hours(24));
  EXPECT_EQ(ran(story).size(), 2U);
}

TEST(Rungs, OneThatSucceedsAndDoesNotHelpMakesRoomToo) {
  EngineStory story = healthy({"a", "b", "c"}, {rung("restart", 20, 3), rung("reset", 10, 1)});
  dies(story, "a");
  story.answers(TaskState::Done);
  EXPECT_EQ(ran(story), (Names{"restart", "reset"}));
}

TEST(Rungs, ARunThatTakesTooLongHasFailed) {
  PlaybookSpec slow = playbook("slow", {program()});
  slow.limits.deadline = minutes(2);
  EngineStory story = healthy({"a", "b", "c"}, {slow});
  dies(story, "a");
  const RunId run = story.last_run().id;
  story.pass(minutes(2));
  ASSERT_EQ(story.effects_of<effect::Cancel>().size(), 1U);
  story.answers(TaskState::Cancelled, "stopped");
  EXPECT_EQ(story.engine.state().runs.at(run).state, RunState::Failed);
  EXPECT_EQ(story.engine.state().runs.at(run).reason,
            "its time is over: the playbook's `limits.deadline`");
}

TEST(Throttle, HoldsTheNextRunOfTheGroup) {
  PlaybookSpec rare = playbook("rare", {program()});
  rare.throttle = {.once_within = hours(1), .group_by = {"service"}};
  EngineStory story = roomy(rare);
  dies(story, "a");
  story.answers(TaskState::Done);
  story.all_say("b", Verdict::Down, Outcome::Refused);
  is_done(story, kIsolate, "b");
  EXPECT_EQ(story.held_by("b"), Names{"throttle"});
  story.pass(hours(1));
  EXPECT_EQ(ran(story).size(), 2U);
}

TEST(Concurrency, HoldsARunWhileAsManyAreOpen) {
  PlaybookSpec one = playbook("one", {program()});
  one.concurrency.max = 1;
  EngineStory story = roomy(one);
  dies(story, "a");
  const Task first = story.performed.back();
  story.all_say("b", Verdict::Down, Outcome::Refused);
  EXPECT_EQ(story.acted_on(kIsolate).back(), "b") << "traffic waits for no repair";
  EXPECT_EQ(ran(story), Names{"one"});
  story.done("7", "ready", "maint");
  story.tell(command::TaskFinished{first.key, {TaskState::Done, "", {}}});
  EXPECT_EQ(ran(story), (Names{"one", "one"}));
}

PlaybookSpec asks_first() {
  PlaybookSpec one = playbook("careful", {program()});
  one.mode = Mode::Approve;
  return one;
}

TEST(Approval, IsAwaitedWhileTheNodeLeavesTraffic) {
  EngineStory story = healthy({"a", "b", "c"}, {asks_first()});
  dies(story, "a");
  ASSERT_EQ(ran(story), Names{"careful"});
  story.pass(hours(1));
  EXPECT_EQ(ran(story), Names{"careful"}) << "it is asked for once";
  EXPECT_EQ(story.performed.back().action, kIsolate);
  EXPECT_EQ(story.held_by("a"), Names{"approval"});
  const auto& runs = story.engine.state().runs;
  const auto run = std::ranges::find_if(
      runs, [](const auto& one) { return one.second.awaits == Awaits::Approval; });
  ASSERT_NE(run, runs.end());
  story.tell(command::Proceed{run->first, Awaits::Approval, "ann", ""});
  EXPECT_EQ(story.performed.back().action, kExec);
}

TEST(Approval, IsRequestedAtOnceAndOnlyOnce) {
  if (EngineStory::level < kGatePromptPlaybooks) return;
  for (const Trigger trigger : {Trigger::Down, Trigger::Healthy}) {  // with an alert, and without
    PlaybookSpec asks = asks_first();
    asks.trigger.verdict = trigger;
    EngineStory story = healthy({"a", "b", "c"}, {asks});
    dies(story, "a");
    if (trigger == Trigger::Healthy) story.all_say("a", Verdict::Healthy);
    story.pass(story.engine.state().spec.route.group_wait);
    const auto& outbox = story.engine.state().outbox;
    ASSERT_EQ(outbox.size(), 1U);
    EXPECT_TRUE(outbox.begin()->second.text.contains("fettle approve "))
        << outbox.begin()->second.text;
  }
}

TEST(Approval, HoldsBackTheRougherRungsToo) {
  PlaybookSpec gentle = rung("gentle", 20, 1);
  gentle.mode = Mode::Approve;
  EngineStory story = healthy({"a", "b", "c"}, {gentle, rung("rough", 10, 1)});
  dies(story, "a");
  story.pass(hours(1));
  EXPECT_EQ(ran(story), Names{"gentle"}) << "nobody has said no to it";
}

TEST(Approval, IsNotNeededForANodeThatIsHealthyAgain) {
  EngineStory story = healthy({"a", "b", "c"}, {asks_first()});
  dies(story, "a");
  story.all_say("a", Verdict::Healthy);
  for (const auto& [id, run] : story.engine.state().runs)
    EXPECT_EQ(run.awaits == Awaits::Approval, is_over(run.state) && run.awaits == Awaits::Approval);
  EXPECT_EQ(story.acted_on(kRestore), Names{"a"});
}

TEST(Trigger, CanWaitUntilAFaultHasStoodForAWhile) {
  PlaybookSpec late = playbook("late", {program()});
  late.trigger = {.verdict = Trigger::Degraded, .lasts = minutes(5)};
  EngineStory story = healthy({"a", "b", "c"}, {late});
  story.all_say("a", Verdict::Degraded, Outcome::Slow);
  EXPECT_EQ(ran(story), Names{});
  EXPECT_LE(story.engine.next_wake(), story.now + minutes(5)) << "somebody has to look then";
  story.pass(minutes(5));
  EXPECT_EQ(ran(story), Names{"late"});
}

TEST(Trigger, CanTakeOnlySomeFaults) {
  PlaybookSpec model = playbook("model", {program()});
  model.trigger.reasons = {"wrong_model"};
  PlaybookSpec network = playbook("network", {program()});
  network.trigger.classes = {"reachability"};
  network.trigger.reasons = {"timeout"};
  EngineStory story = healthy({"a", "b", "c"}, {model, network});
  dies(story, "a");
  EXPECT_EQ(ran(story), Names{});
  story.all_say("a", Verdict::Down, Outcome::Timeout);
  EXPECT_EQ(ran(story), Names{"network"});
}

TEST(Trigger, CanBeTheLooksOfOneProbe) {
  PlaybookSpec disk = playbook("disk", {program()});
  disk.trigger = {.verdict = Trigger::Degraded, .probes = {"disk"}};
  EngineStory story = healthy({"a", "b", "c"}, {disk});
  const auto finds = [&](const std::string& probe) {
    const Names observers = story.node("a").observers;
    for (const std::string& observer : observers) {
      story.says(observer, "a",
                 {.question = {FaultClass::Reachability},
                  .grade = Verdict::Degraded,
                  .outcome = Outcome::Warned,
                  .probe = probe});
    }
  };
  finds("heat");
  EXPECT_EQ(story.node("a").verdict, Verdict::Degraded);
  EXPECT_EQ(ran(story), Names{});
  finds("disk");
  EXPECT_EQ(ran(story), Names{"disk"});
}

TEST(Trigger, OfAPersonIsCalledOffForTheNextNodesOnceOneFailed) {
  StepSpec out{.id = "out", .action = kIsolate, .timeout = hours(1)};
  PlaybookSpec mine = playbook("mine", {out, program()});
  mine.trigger.verdict = Trigger::Manual;
  EngineStory story = healthy({"a", "b", "c"}, {mine});
  story.tell(command::RunPlaybook{"mine", "a", "ann", ""});
  const RunId first = story.last_run().id;
  story.tell(command::RunPlaybook{"mine", "b", "ann", ""});
  const RunId next = story.last_run().id;
  story.done("7", "ready", "maint");
  story.answers(TaskState::Failed, "exit code 1");
  const auto& waited = story.engine.state().runs.at(next);
  EXPECT_EQ(waited.state, RunState::Cancelled);
  EXPECT_EQ(waited.reason,
            "mine failed for a (run " + std::to_string(first.value) + "), so b stays as it is");
  story.done("7", "maint", "ready");
  story.pass(hours(1));
  EXPECT_EQ(story.acted_on(kIsolate), Names{"a"}) << "a is back, and b stays all the same";
  EXPECT_TRUE(story.tell(command::RunPlaybook{"mine", "c", "ann", ""}).ok) << "that is a new word";
}

TEST(Trigger, CanBeAPersonAlone) {
  PlaybookSpec mine = playbook("mine", {program()});
  mine.trigger.verdict = Trigger::Manual;
  EngineStory story = healthy({"a", "b", "c"}, {mine});
  dies(story, "a");
  EXPECT_EQ(ran(story), Names{});
  EXPECT_EQ(story.tell(command::RunPlaybook{"yours", "a", "ann", ""}).text,
            "no playbook named yours");
  EXPECT_TRUE(story.tell(command::RunPlaybook{"mine", "a", "ann", ""}).ok);
  EXPECT_EQ(story.performed.back().action, kExec);
  EXPECT_FALSE(story.tell(command::RunPlaybook{"mine", "a", "ann", ""}).ok) << "one at a time";
}

PlaybookSpec pauses() {
  StepSpec step = program();
  step.on_failure = OnFailure::Pause;
  return playbook("pauses", {step, {.id = "back", .action = kWait, .timeout = hours(1)}});
}

TEST(Pause, KeepsAHealthyNodeOutUntilAPersonLetsTheRunGoOn) {
  EngineStory story = healthy({"a", "b", "c"}, {pauses()});
  dies(story, "a");
  const RunId run = story.last_run().id;
  story.answers(TaskState::Failed, "exit code 1");
  EXPECT_EQ(story.engine.state().runs.at(run).awaits, Awaits::Resume);
  story.all_say("a", Verdict::Healthy);
  story.pass(minutes(10));
  EXPECT_EQ(story.acted_on(kRestore), Names{});
  story.tell(command::Proceed{run, Awaits::Resume, "ann", ""});
  EXPECT_EQ(story.acted_on(kRestore), Names{"a"});
}

TEST(Pause, AtATrafficStepDoesNotKeepADeadNodeInTraffic) {
  StepSpec out{.id = "out", .action = kIsolate, .on_failure = OnFailure::Pause};
  EngineStory story = healthy({"a", "b", "c"}, {playbook("pauses", {out})});
  story.all_say("a", Verdict::Down, Outcome::Refused);
  story.answers(TaskState::Failed, "no such server");
  story.pass(minutes(1));
  EXPECT_EQ(story.acted_on(kIsolate), (Names{"a", "a"})) << "the built-in isolation takes over";
}

TEST(Approval, OfAPlaybookForHealthyNodesHoldsNoneOut) {
  PlaybookSpec greets = asks_first();
  greets.trigger.verdict = Trigger::Healthy;
  EngineStory story = healthy({"a", "b", "c"}, {greets});
  dies(story, "a");
  story.all_say("a", Verdict::Healthy);
  EXPECT_EQ(story.acted_on(kRestore), Names{"a"});
  EXPECT_LE(ran(story).size(), 2U);
}

TEST(Pause, EndsForANodeThatIsNeeded) {
  EngineStory story = healthy({"a", "b", "c"}, {pauses()});
  dies(story, "a");
  story.answers(TaskState::Failed, "exit code 1");
  story.all_say("a", Verdict::Healthy);
  story.tell(command::Isolate{"b", "bob", "", true});
  story.done("7", "ready", "maint");
  EXPECT_EQ(story.acted_on(kRestore), Names{"a"}) << "one of three is too few";
}

TEST(Trigger, ThatNamesNoFaultTakesNoServerThatIsOnlyFull) {
  PlaybookSpec any = playbook("any", {{.id = "out", .action = kIsolate}, program()});
  any.trigger.verdict = Trigger::Degraded;
  EngineStory story = healthy({"a", "b", "c"}, {any});
  story.all_say("a", Verdict::Degraded, Outcome::Full);
  EXPECT_EQ(story.held_by("a"), Names{"busy"});
  any.trigger.reasons = {"full"};
  story = healthy({"a", "b", "c"}, {any});
  story.all_say("a", Verdict::Degraded, Outcome::Full);
  EXPECT_EQ(story.acted_on(kIsolate), Names{"a"});
}

TEST(Trigger, OfADegradedNodeRestartsNoneThatIsHealthyAgain) {
  StepSpec restart{.id = "restart", .action = kRestartUnit, .timeout = minutes(10)};
  PlaybookSpec slow = playbook("slow", {{.id = "out", .action = kIsolate}, program(), restart});
  slow.trigger.verdict = Trigger::Degraded;
  Spec spec = unit_spec({"a", "b", "c"});
  spec.playbooks = {slow};
  EngineStory story = units_healthy(spec);
  story.all_say("a", Verdict::Degraded, Outcome::Slow);
  is_done(story, kIsolate, "a");
  story.all_say("a", Verdict::Healthy);
  story.answers(TaskState::Done);
  EXPECT_EQ(units_of(story, kRestartUnit), Names{});
}

TEST(Observing, CountsHowOftenTheNodeWasWellWithoutIt) {
  PlaybookSpec mine = playbook("mine", {program()});
  mine.mode = Mode::Observe;
  Spec observed = three_nodes();
  observed.playbooks = {mine};
  ToldStory story(observed);
  for (const minutes sick : {minutes(1), minutes(6), minutes(5)}) {
    story.dies("a");
    story.live(sick);
    story.returns("a");
    story.live(hours(2));
  }
  const Observed& seen = story.engine.state().observed.at("mine");
  EXPECT_EQ(seen.times, 3U);
  EXPECT_EQ(seen.in_vain, 2U);
  EXPECT_EQ(decode<State>(encode(story.engine.state()))->observed.size(), 1U) << "it is kept";
  Spec spec = story.engine.state().spec;
  spec.playbooks[0].mode = Mode::Enforce;
  story.tell(command::ApplySpec{.spec = spec, .by = "test"});
  EXPECT_TRUE(story.engine.state().observed.empty()) << "it is armed now";
}

TEST(Observing, APlaybookThatIsArmedActsOnTheFaultThatItHasObserved) {
  PlaybookSpec mine = playbook("mine", {program()});
  mine.mode = Mode::Observe;
  EngineStory story = healthy({"a", "b", "c"}, {mine});
  dies(story, "a");
  story.pass(minutes(1));
  ASSERT_EQ(ran(story), Names{"mine"});
  Spec spec = story.engine.state().spec;
  spec.playbooks[0].mode = Mode::Enforce;
  ASSERT_TRUE(story.tell(command::ApplySpec{.spec = spec, .by = "test"}).ok);
  EXPECT_EQ(ran(story), (Names{"mine", "mine"}));
  EXPECT_EQ(story.last_run().mode, Mode::Enforce);
}

}  // namespace rungs_test
}  // namespace fettle::core
