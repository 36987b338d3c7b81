// `fettle drill`: a node is broken on purpose, and Fettle is measured by what it does. Stories of
// docs/guide/drills.md; they run against planted defects too (tests/sim/mutants).
#include "core/health/incidents.h"
#include "core/planned/drill_score.h"
#include "core/planned/drills.h"
#include "tests/support/unit_story.h"

namespace fettle::core {
namespace drill_test {

using std::chrono::hours;
using std::chrono::milliseconds;
using std::chrono::minutes;
using std::chrono::seconds;

const std::string kBreak = story_word("drill.break");
const std::string kMend = story_word("drill.mend");

Spec drilled_spec() {
  Spec spec = unit_spec({"a", "b", "c"});
  spec.drills = {{.name = "kill-one", .service = "chat"}};
  return spec;
}

class Drills : public testing::Test {
 protected:
  explicit Drills(const Spec& spec = drilled_spec()) : story(units_healthy(spec)) {
    story.shows("m1", {});
  }

  ClientAnswer begins(const std::string& node = "") {
    return story.tell(command::SteerDrill{.drill = "kill-one", .node = node, .by = "ann"});
  }
  /// The host has done what it was asked last of this kind.
  void host_has_done(const std::string& action) {
    for (auto task = story.performed.rbegin(); task != story.performed.rend(); ++task) {
      if (task->action != action) continue;
      story.tell(command::TaskFinished{task->key, {TaskState::Done, "", {}}});
      return;
    }
    FAIL() << action << " was not asked for";
  }
  void is_broken(const std::string& node) {
    ASSERT_TRUE(begins(node).ok);
    host_has_done(kBreak);
  }
  /// The node dies of it, and Fettle does its work.
  void is_healed(const std::string& node) {
    story.pass(milliseconds(300));
    dies(story, node);
    host_has_done(kEvidence);
    host_has_done(kRestartUnit);
    story.pass(seconds(5));
    story.all_say(node, Verdict::Healthy);
    is_done(story, kRestore, node);
    story.pass(kHealedFor);
  }
  void has_ended() {
    host_has_done(kMend);
    story.pass(kCountedWithin);
  }
  std::size_t times(const std::string& action) const {
    return static_cast<std::size_t>(std::ranges::count(story.performed, action, &Task::action));
  }
  const Drill& drill() const { return story.engine.state().drills.at("kill-one").of.back(); }
  void applies(const std::function<void(Spec&)>& change) {
    Spec spec = story.engine.state().spec;
    change(spec);
    ASSERT_TRUE(story.tell(command::ApplySpec{.spec = spec, .by = "ann"}).ok);
  }
  std::vector<Command> by_calendar(WallTime newest, bool works) const {
    return due_by_calendar(story.engine.state(), wall(), {{"kill-one", {newest, works}}});
  }
  WallTime wall() const { return {story.now.ns / 1'000'000}; }

  EngineStory story;
};

TEST_F(Drills, BreakANodeAndTellHowItWasHealed) {
  is_broken("a");
  is_healed("a");
  has_ended();
  EXPECT_EQ(drill().state, DrillState::Passed) << drill().reason;
  EXPECT_EQ(drill().score.detected_ms, 300);
  EXPECT_EQ(drill().score.out_ms, 300);
  EXPECT_EQ(drill().score.healed_ms, 5300);
  EXPECT_TRUE(story.due_alerts.empty()) << "nobody was needed";
}

TEST_F(Drills, SpareANodeThatMightNotStartAgain) {
  loses_its_model(story, "a");
  EXPECT_FALSE(begins("a").ok);
  ASSERT_TRUE(begins().ok);
  EXPECT_EQ(drill().node, "b");
}

TEST_F(Drills, GoOnWithWhoeverLeadsNext) {
  is_broken("a");
  Engine next;
  ASSERT_TRUE(next.load(story.engine.save()));
  story.engine = std::move(next);
  is_healed("a");
  has_ended();
  EXPECT_EQ(drill().state, DrillState::Passed) << drill().reason;
  EXPECT_EQ(drill().score.out_ms, 300);
}

TEST_F(Drills, AreNoPartOfTheNextFault) {
  is_broken("a");
  is_healed("a");
  has_ended();
  ASSERT_EQ(times(kRestartUnit), 1U);
  dies(story, "a");
  host_has_done(kEvidence);
  EXPECT_EQ(times(kRestartUnit), 2U) << "it is mended like any other";
  EXPECT_NE(story.node("a").incident, drill().incident) << "its page speaks of no drill";
}

TEST_F(Drills, OfPacketsThatComeLateMayBeTooSmallToSee) {
  applies([](Spec& spec) { spec.drills[0].fault = Fault::Delay; });
  story.meets([&] {
    MemberFacts facts = story.engine.state().members.at("m2");
    facts.allow["nftables"] = {"*"};
    return facts;
  }());
  is_broken("a");
  story.pass(minutes(2));
  has_ended();
  EXPECT_EQ(drill().state, DrillState::Passed);
}

TEST_F(Drills, EndAtOnceWhenSomebodyWorksOnTheService) {
  is_broken("a");
  story.tell(command::Restart{.names = {"b"}, .by = "bob"});
  EXPECT_EQ(times(kMend), 1U);
}

TEST_F(Drills, CanBeStoppedWhileTheirNodeGetsWell) {
  is_broken("a");
  story.pass(milliseconds(300));
  dies(story, "a");
  story.pass(kWellWithin);
  has_ended();
  ASSERT_EQ(drill().state, DrillState::Ending);
  EXPECT_TRUE(story.tell(command::SteerDrill{.drill = "kill-one", .stops = true, .by = "ann"}).ok);
  EXPECT_EQ(drill().state, DrillState::Stopped) << "that is no failure";
}

TEST_F(Drills, AreNotOverWhenTheNodeIsWellForAMoment) {
  is_broken("a");
  story.all_say("a", Verdict::Degraded, Outcome::Slow);
  story.all_say("a", Verdict::Healthy);
  story.pass(seconds(5));
  EXPECT_EQ(times(kMend), 0U);
  story.all_say("a", Verdict::Degraded, Outcome::Slow);
  story.pass(seconds(50));
  EXPECT_EQ(times(kMend), 0U);
  story.pass(kWellWithin);
  EXPECT_EQ(times(kMend), 1U);
}

TEST_F(Drills, FailIfItTookLongerThanExpected) {
  applies([](Spec& spec) {
    spec.drills[0].expect = {.detected = seconds(1), .out = milliseconds(100)};
  });
  is_broken("a");
  is_healed("a");
  has_ended();
  EXPECT_EQ(drill().state, DrillState::Failed);
  EXPECT_EQ(drill().missed, Names{"out of traffic after 300ms, expected within 100ms"});
  EXPECT_EQ(story.due_alerts.size(), 1U) << "people hear of it once";
}

TEST_F(Drills, FailIfNobodySeesTheFault) {
  is_broken("a");
  story.pass(kWellWithin);
  has_ended();
  EXPECT_EQ(drill().state, DrillState::Failed);
  EXPECT_EQ(drill().missed, Names{"nobody saw the fault"});
}

TEST_F(Drills, TakeTheNodeThatWasBrokenLeastLately) {
  for (const char* node : {"a", "b", "c", "a"}) {
    is_broken("");
    EXPECT_EQ(drill().node, node);
    story.pass(kWellWithin);
    has_ended();
  }
}

TEST_F(Drills, BeginOnlyWhereUsersWouldHardlyNotice) {
  story.all_say("b", Verdict::Degraded, Outcome::Slow);
  EXPECT_FALSE(begins().ok) << "b is not well";
  story.all_say("b", Verdict::Healthy);
  story.pass(kCalm);
  story.tell(command::Freeze{.service = "chat", .length = minutes(1), .by = "bob"});
  EXPECT_FALSE(begins().ok) << "it is frozen";
  story.tell(command::Unfreeze{.service = "chat"});
  EXPECT_FALSE(begins("z").ok);
  EXPECT_EQ(times(kBreak), 0U);
  EXPECT_TRUE(begins().ok);
  EXPECT_FALSE(begins().ok) << "one at a time";
}

TEST_F(Drills, BeginOnlyWhatTheHostAllows) {
  applies([](Spec& spec) { spec.drills[0].fault = Fault::Drop; });
  const ClientAnswer answer = begins();
  EXPECT_FALSE(answer.ok);
  EXPECT_NE(answer.text.find("nftables"), std::string::npos) << answer.text;
}

TEST_F(Drills, EndAtOnceWhenAnotherNodeFails) {
  is_broken("a");
  story.all_say("b", Verdict::Down, Outcome::Refused);
  EXPECT_EQ(drill().state, DrillState::Ending);
  EXPECT_EQ(times(kMend), 1U);
  has_ended();
  EXPECT_EQ(drill().state, DrillState::Stopped) << "it says nothing about Fettle";
}

TEST_F(Drills, EndAtOnceWhenAnotherNodeFailsAgain) {
  is_broken("a");
  story.all_say("b", Verdict::Degraded, Outcome::Slow);
  has_ended();
  ASSERT_EQ(drill().state, DrillState::Stopped);
  story.all_say("b", Verdict::Healthy);
  EXPECT_FALSE(begins("c").ok) << "b failed a short while ago";
}

TEST_F(Drills, HoldUpNoIsolationWhileTheirHostIsSilent) {
  ASSERT_TRUE(begins("a").ok);
  story.all_say("a", Verdict::Down, Outcome::Refused);
  EXPECT_EQ(story.acted_on(kIsolate), Names{"a"});
}

TEST_F(Drills, AreNotTriedAgainAsARun) {
  ASSERT_TRUE(begins("a").ok);
  story.answers(TaskState::Failed, "no such program");
  EXPECT_FALSE(story.tell(command::Retry{story.last_run().id, "ann", ""}).ok);
  EXPECT_EQ(times(kBreak), 1U);
}

TEST_F(Drills, FailIfOnlyTheirOwnEndStartsAKilledNode) {
  is_broken("a");
  story.pass(milliseconds(300));
  dies(story, "a");
  host_has_done(kEvidence);
  story.answers(TaskState::Failed, "it ended while it started");
  story.pass(kWellWithin);
  host_has_done(kMend);
  story.all_say("a", Verdict::Healthy);
  is_done(story, kRestore, "a");
  story.pass(kCountedWithin);
  EXPECT_EQ(drill().state, DrillState::Failed);
}

TEST_F(Drills, FailIfOnlyTheirOwnTimerEndsAHang) {
  applies([](Spec& spec) { spec.drills[0].fault = Fault::Freeze; });
  is_broken("a");
  story.all_say("a", Verdict::Degraded, Outcome::Timeout);
  story.pass(minutes(1));
  host_has_done(kMend);
  story.all_say("a", Verdict::Healthy);
  story.pass(kCountedWithin);
  EXPECT_EQ(drill().state, DrillState::Failed);
  EXPECT_EQ(drill().score.healed_ms, std::nullopt);
  EXPECT_EQ(drill().missed,
            Names{"nothing restarted a within 1m (`lasts`), so the drill ended the hang itself"});
}

TEST_F(Drills, PassIfARestartEndedTheHangAndTheModelStillLoads) {
  applies([](Spec& spec) { spec.drills[0].fault = Fault::Freeze; });
  is_broken("a");
  dies(story, "a");
  host_has_done(kEvidence);
  host_has_done(kRestartUnit);
  story.pass(minutes(1));
  host_has_done(kMend);
  story.all_say("a", Verdict::Healthy);
  is_done(story, kRestore, "a");
  story.pass(kCountedWithin);
  EXPECT_EQ(drill().state, DrillState::Passed);
  EXPECT_EQ(drill().score.healed_ms, 60'000);
}

TEST_F(Drills, PassIfOnlyTheyCanEndTheFault) {
  applies([](Spec& spec) { spec.drills[0].fault = Fault::Stop; });
  is_broken("a");
  story.all_say("a", Verdict::Degraded, Outcome::Timeout);
  story.pass(minutes(1));
  host_has_done(kMend);
  story.all_say("a", Verdict::Healthy);
  story.pass(kCountedWithin);
  EXPECT_EQ(drill().state, DrillState::Passed);
}

TEST_F(Drills, ThatStopAUnitAreNoPlannedStopOfAnOperator) {
  applies([](Spec& spec) { spec.drills[0].fault = Fault::Stop; });
  is_broken("a");
  story.says("m2", "a",
             {.question = kProcess,
              .grade = Verdict::Down,
              .outcome = Outcome::Exited,
              .host = {.text = "its process has ended", .stop = StopSign::Stopped}});
  dies(story, "a");
  host_has_done(kEvidence);
  ASSERT_EQ(story.performed.back().action, kRestartUnit);
  story.tell(command::TaskFinished{story.performed.back().key, {TaskState::Refused, "", {}}});
  story.pass(seconds(5));
  EXPECT_EQ(story.node("a").incident, drill().incident);
  EXPECT_EQ(drill().score.healed_ms, std::nullopt);
}

TEST_F(Drills, EndAtOnceWhenAPersonNeedsTheService) {
  is_broken("a");
  story.tell(command::Freeze{.service = "chat", .length = hours(1), .by = "bob"});
  EXPECT_EQ(times(kMend), 1U);
}

TEST_F(Drills, EndAtOnceWhenAPersonSaysSo) {
  is_broken("a");
  story.pass(milliseconds(300));
  dies(story, "a");
  ASSERT_EQ(story.performed.back().action, kEvidence) << "a repair is at the node";
  const command::SteerDrill stop{.drill = "kill-one", .stops = true, .by = "ann"};
  EXPECT_TRUE(story.tell(stop).ok);
  EXPECT_EQ(story.performed.back().action, kMend) << "it waits for no repair";
  EXPECT_TRUE(story.tell(stop).ok);
  EXPECT_EQ(times(kMend), 1U);
}

TEST_F(Drills, TryAgainToEndTheFaultAndThenTellPeople) {
  is_broken("a");
  story.pass(kWellWithin);
  for (std::uint32_t i = 0; i < kEndsMax; ++i) {
    ASSERT_EQ(times(kMend), i + 1);
    story.answers(TaskState::Failed, "no such program");
    story.pass(kEndAgain);
  }
  EXPECT_EQ(drill().state, DrillState::Stopped) << "that says nothing about Fettle";
  EXPECT_EQ(story.due_alerts.size(), 1U);
}

TEST_F(Drills, OfMuchLoadFailIfTheBusyNodeIsTakenOut) {
  applies([](Spec& spec) { spec.drills[0].fault = Fault::Load; });
  is_broken("a");
  story.pass(minutes(2));
  has_ended();
  EXPECT_EQ(drill().state, DrillState::Passed);
  story.pass(seconds(1));
  is_broken("b");
  is_healed("b");
  has_ended();
  EXPECT_EQ(drill().state, DrillState::Failed);
}

TEST_F(Drills, BeginByTheirScheduleOrTellPeopleWhyNot) {
  const WallTime since = wall();
  story.pass(hours(1));
  EXPECT_TRUE(by_calendar(since, true).empty()) << "it was not in the spec before";
  const WallTime due = wall();
  story.all_say("b", Verdict::Degraded, Outcome::Slow);
  for (int i = 0; i < 60; ++i) {
    const auto commands = by_calendar(due, true);
    ASSERT_EQ(commands.size(), 1U);
    story.tell(commands.front());
    EXPECT_TRUE(by_calendar(due, true).empty()) << "not more than once a minute";
    story.pass(kBeginAgain);
  }
  const std::size_t told = story.due_alerts.size();
  story.tell(by_calendar(due, true).front());
  EXPECT_EQ(story.due_alerts.size(), told + 1) << "it is overdue";
  story.pass(hours(1));
  EXPECT_TRUE(by_calendar(due, true).empty());
  story.all_say("b", Verdict::Healthy);
  story.pass(kCalm);
  story.tell(by_calendar(wall(), true).front());
  EXPECT_EQ(drill().by, "its schedule");
}

/// A playbook takes the node out by itself, and a drill expects more of it.
class DoubtedPlaybooks : public Drills {
 protected:
  DoubtedPlaybooks() : Drills(spec()) {}
  static Spec spec() {
    Spec spec = drilled_spec();
    spec.playbooks = {playbook("replace", {{.id = "out", .action = kIsolate}, program()})};
    spec.drills[0].expect.out = milliseconds(100);
    return spec;
  }
  void is_drilled(const std::string& node) {
    is_broken(node);
    story.pass(milliseconds(300));
    dies(story, node);
    host_has_done(kExec);
    story.all_say(node, Verdict::Healthy);
    is_done(story, kRestore, node);
    story.pass(kHealedFor);
    has_ended();
  }
  void fails() {
    is_drilled("a");
    ASSERT_EQ(drill().state, DrillState::Failed) << drill().reason;
  }
  bool asks() const { return story.engine.state().doubts.at("replace").asks; }
};

TEST_F(DoubtedPlaybooks, AskOnAWorkingDayAfterAWarning) {
  fails();
  EXPECT_EQ(story.due_alerts.size(), 1U) << "the warning";
  story.pass(hours(23));
  EXPECT_TRUE(by_calendar({}, true).empty());
  story.pass(hours(1));
  EXPECT_TRUE(by_calendar({}, false).empty()) << "it is sunday";
  for (const Command& command : by_calendar({}, true)) story.tell(command);
  EXPECT_TRUE(asks());
  story.all_say("b", Verdict::Down, Outcome::Refused);
  const auto& runs = story.engine.state().runs;
  const auto waits = std::ranges::find_if(
      runs, [](const auto& entry) { return entry.second.awaits == Awaits::Approval; });
  ASSERT_NE(waits, runs.end());
  EXPECT_EQ(waits->second.playbook, "replace");
  EXPECT_EQ(story.acted_on(kIsolate).back(), "b") << "what is dead leaves traffic all the same";
}

TEST_F(DoubtedPlaybooks, AreTrustedOnceTheDrillPasses) {
  fails();
  applies([](Spec& spec) { spec.drills[0].expect = {}; });
  story.pass(kCalm);
  is_drilled("b");
  EXPECT_EQ(drill().state, DrillState::Passed) << (drill().missed.empty() ? "" : drill().missed[0]);
  EXPECT_TRUE(story.engine.state().doubts.empty());
}

TEST_F(DoubtedPlaybooks, ActWithoutAWordInTheirDrill) {
  fails();
  applies([](Spec& spec) { spec.drills[0].expect = {}; });
  story.pass(hours(24));
  for (const Command& command : by_calendar({}, true)) story.tell(command);
  ASSERT_TRUE(asks());
  is_drilled("b");
  EXPECT_EQ(drill().state, DrillState::Passed) << (drill().missed.empty() ? "" : drill().missed[0]);
  EXPECT_TRUE(story.engine.state().doubts.empty()) << "it has shown that it works";
}

TEST_F(DoubtedPlaybooks, AreTrustedOnceSomebodyChangesThem) {
  fails();
  applies([](Spec& spec) { spec.playbooks[0].steps[1].timeout = minutes(2); });
  EXPECT_TRUE(story.engine.state().doubts.empty());
}

}  // namespace drill_test
}  // namespace fettle::core
