// Stories of a model on two hosts: what they report of its parts, and the repair that follows.
#include "core/health/part_reports.h"

#include <gtest/gtest.h>

#include "core/repair/next/next_act.h"
#include "tests/support/told_story.h"
#include "tests/support/unit_story.h"

namespace fettle::core::part_reports_test {

using std::chrono::milliseconds;
using std::chrono::minutes;
using std::chrono::seconds;

const std::string kHead = "head.service", kWorker = "worker.service";

/// The only node `a` has its head on m2 and its worker on m3.
Spec two_parts(bool worker_first = false) {
  Spec spec = unit_spec({"a"});
  NodeSpec& node = spec.services[0].nodes[0];
  node.parts = {{"m2", kHead, {}}, {"m3", kWorker, {}}};
  if (worker_first) std::ranges::reverse(node.parts);
  node.host = node.parts.front().host;
  node.unit = node.parts.front().unit;
  return spec;
}

class TwoParts : public ::testing::Test {
 protected:
  explicit TwoParts(Spec spec = two_parts()) : story(std::move(spec)) {}

  void SetUp() override {
    if (EngineStory::level < kGateParts) GTEST_SKIP();
    for (const char* member : {"m2", "m3"}) {
      MemberFacts facts = state().members.at(member);
      facts.allow["units"] = {"*.service"};
      story.meets(facts);
    }
    story.acts[kRestartUnit] = TaskState::Open;
    for (int i = 0; i < 2; ++i) {  // a new head has the probes begin anew
      runs(kWorker, 1);
      runs(kHead, 1, 1);
      story.everything_is_healthy();
    }
    story.begin();
  }

  [[nodiscard]] const State& state() const { return story.engine.state(); }
  [[nodiscard]] const Incident& incident() const {
    return state().incidents.at(state().nodes.at("a").incident.value());
  }
  void reports(const std::string& unit, ClassOpinion said) {
    said.question = kProcess;
    said.host.part.head = unit == kHead ? kHead : "";
    story.says(unit == kHead ? "m2" : "m3", "a", std::move(said));
    story.live(Duration{0});
  }
  /// `with`: the life of the worker with which a head has served.
  void runs(const std::string& unit, std::uint64_t life, std::uint64_t with = 0,
            StopSign sign = StopSign::None) {
    PartReport part{.lives = {{unit, life}}};
    if (unit == kWorker) part.signs = {ActivitySign::CpuRests};
    if (with != 0) part.served_with = {{part_key("m3", kWorker), with}};
    reports(unit, {.grade = Verdict::Healthy,
                   .outcome = Outcome::Pass,
                   .host = {.stop = sign, .life = life, .part = std::move(part)}});
  }
  void ends(const std::string& unit, const std::string& how = "its process exited with code 1") {
    reports(unit, {.grade = Verdict::Down,
                   .outcome = Outcome::Exited,
                   .host = {.text = how,
                            .remedy = Remedy::Restart,
                            .stop = StopSign::ByItself,
                            .part = {.lives = {{unit, 0}}, .ended = unit}}});
  }

  /// What the hosts were asked, as `stop head`.
  [[nodiscard]] Names asked() const {
    Names all;
    for (const Task& task : story.performed) {
      const std::string unit = text_option(task.input, "unit");
      if (task.action == kRestartUnit)
        all.push_back(text_option(task.input, "round") + " " + unit.substr(0, unit.find('.')));
    }
    return all;
  }
  [[nodiscard]] const Task& newest() const {
    return *std::ranges::find(story.performed.rbegin(), story.performed.rend(), kRestartUnit,
                              &Task::action);
  }
  void host_says(TaskState result, Options output = {}) {
    story.tell(command::TaskFinished{newest().key, {result, "", std::move(output)}});
    story.live(Duration{0});
  }
  void hosts_do(int acts) {
    for (int i = 0; i < acts; ++i) host_says(TaskState::Done);
  }
  /// The worker has ended, and the repair has come to its first start.
  void both_are_stopped() {
    ends(kWorker);
    story.live(seconds(4));
    hosts_do(4);
    story.dies("a");
    ASSERT_EQ(asked().back(), "start head");
  }
  void both_are_started() {
    both_are_stopped();
    runs(kHead, 2);
    runs(kWorker, 2);
    hosts_do(2);
  }

  ToldStory story;
};

TEST_F(TwoParts, ANewWorkerIsAFaultAlthoughEveryProbePasses) {
  runs(kWorker, 2);
  EXPECT_EQ(story.node("a").verdict, Verdict::Down);
  EXPECT_TRUE(story.node("a").reason.starts_with(
      "its part worker.service on m3 failed: its process has ended"))
      << story.node("a").reason;
  story.live(seconds(3));
  EXPECT_EQ(asked(), Names{});
  story.live(seconds(1));
  hosts_do(6);
  EXPECT_EQ(asked(), (Names{"check head", "check worker", "stop worker", "stop head", "start head",
                            "start worker"}));
}

TEST_F(TwoParts, APartThatHasLostAnotherIsKilledSoon) {
  ends(kWorker);
  story.live(seconds(4));
  hosts_do(3);
  ASSERT_EQ(asked().back(), "stop head");
  EXPECT_EQ(newest().input.at("kill_after"), Option(Duration(seconds(2))));
}

TEST_F(TwoParts, NothingIsRestartedIfTheHeadServesWithItsNewWorker) {
  runs(kWorker, 2);
  story.live(seconds(2));
  runs(kHead, 1, 2);
  story.live(minutes(5));
  EXPECT_EQ(story.node("a").verdict, Verdict::Healthy);
  EXPECT_EQ(asked(), Names{});
}

TEST_F(TwoParts, TheWorkerIsBlamedAlsoIfTheHeadsEndIsReportedJustBefore) {
  ends(kHead);
  story.live(milliseconds(300));
  ends(kWorker);
  EXPECT_TRUE(incident().reason.starts_with("its part worker.service")) << incident().reason;
}

TEST_F(TwoParts, TheAlertNamesThePartThatFailedFirst) {
  ends(kWorker, "its process was killed by signal 9");
  ends(kHead, "its process was killed by signal 6");
  EXPECT_TRUE(incident().reason.starts_with("its part worker.service")) << incident().reason;
  story.live(minutes(2));
  ASSERT_FALSE(story.heard.empty());
  EXPECT_TRUE(
      says(story.heard[0], "worker.service on m3 failed: its process was killed by signal 9"))
      << story.heard[0];
  EXPECT_TRUE(says(story.heard[0], "The log of worker.service on m3: `fettle logs a` there."))
      << story.heard[0];
}

TEST_F(TwoParts, AHeadThatEndsWithoutItsWorkerIsStartedAgainAloneOnce) {
  both_are_stopped();
  EXPECT_TRUE(flag_option(newest().input, kOnlyOneTry));
  host_says(TaskState::Failed, {{kStartEnded, true}});
  ASSERT_EQ(asked().back(), "start worker");
  hosts_do(1);
  story.live(seconds(1));
  ASSERT_EQ(asked().back(), "start head");
  EXPECT_FALSE(flag_option(newest().input, kOnlyOneTry));
  const std::size_t before = asked().size();
  host_says(TaskState::Failed, {{kStartEnded, true}});
  EXPECT_TRUE(story.node("a").fault.text.contains("head.service on m2 failed: it does not start"));
  story.live(seconds(29));
  EXPECT_EQ(asked().size(), before);
  story.live(seconds(1));
  hosts_do(3);
  EXPECT_EQ(asked().back(), "stop head") << "after that, all are restarted";
}

TEST_F(TwoParts, APartThatEndsLateInTheStartIsStartedAgainAloneToo) {
  both_are_started();
  story.live(seconds(10));
  const std::size_t before = asked().size();
  ends(kHead);
  story.live(seconds(1));
  ASSERT_EQ(asked().size(), before + 1);
  EXPECT_EQ(asked().back(), "start head");
  EXPECT_TRUE(story.node("a").start.is_uneven);
  runs(kHead, 3);
  hosts_do(1);
  story.live(seconds(10));
  EXPECT_EQ(incident().own_restarts.failed, Time{});
  ends(kHead);
  story.live(seconds(1));
  EXPECT_EQ(asked().size(), before + 1);
  EXPECT_NE(incident().own_restarts.failed, Time{});
}

TEST_F(TwoParts, APartThatFettleLeftStoppedIsNotTakenForAnOperatorsStop) {
  both_are_stopped();
  host_says(TaskState::Failed);  // as for a unit that is masked
  story.live(seconds(30));
  hosts_do(1);
  ASSERT_EQ(asked().back(), "check worker");
  EXPECT_TRUE(flag_option(newest().input, "again"));
}

TEST_F(TwoParts, APartThatFettleHasStartedAgainMayBeStoppedByAnOperator) {
  both_are_started();
  EXPECT_EQ(story.node("a").parts.stopped, std::set<std::string>{});
}

TEST_F(TwoParts, ALostHostAloneIsNoFault) {
  story.loses("m3");
  story.live(minutes(1));
  EXPECT_EQ(story.node("a").verdict, Verdict::Healthy);
  const PartsWatch watch = story.engine.watches("m2").front().other_parts;
  EXPECT_TRUE(watch.has_lost_host && watch.is_complete);
}

TEST_F(TwoParts, ALostHostIsNamedAndItsReturnBeginsTheRepair) {
  story.loses("m3");
  reports(kHead, {.grade = Verdict::Down,
                  .outcome = Outcome::NoProgress,
                  .host = {.text = "its processes are idle", .life = 1}});
  story.live(minutes(30));
  ASSERT_FALSE(story.heard.empty());
  EXPECT_EQ(story.heard[0].alert.severity, Severity::Critical);
  EXPECT_TRUE(says(story.heard[0], "worker.service on m3 failed: its host was lost"))
      << story.heard[0];
  EXPECT_EQ(next_act(state(), "a").in_full(),
            "Fettle restarts all parts once m3 is back. Check that host.");
  EXPECT_EQ(asked(), Names{});
  story.regains("m3");
  runs(kWorker, 2);
  story.live(seconds(9));
  EXPECT_EQ(asked(), Names{});
  story.live(seconds(1));
  EXPECT_EQ(asked(), Names{"check head"});
}

TEST_F(TwoParts, AQuickBootOfTheWorkersHostIsNoPlannedStart) {
  story.loses("m3");
  story.live(seconds(15));
  story.regains("m3");
  runs(kWorker, 2, 0, StopSign::Starting);
  story.live(seconds(10));
  EXPECT_EQ(asked(), Names{"check head"});
}

TEST_F(TwoParts, AHeadThatBootsBesideItsOldWorkerGetsNoStartPeriod) {
  reports(kWorker,
          {.grade = Verdict::Healthy,
           .outcome = Outcome::Pass,
           .host = {.life = 1, .start = {.served = true}, .part = {.lives = {{kWorker, 1}}}}});
  story.live(minutes(1));
  story.dies("a");
  runs(kHead, 2, 0, StopSign::Starting);
  story.live(seconds(9));
  EXPECT_TRUE(is_planned_stop(story.node("a")));
  story.live(seconds(2));
  EXPECT_EQ(asked(), Names{"check head"});
}

TEST_F(TwoParts, AnOperatorWhoRestartsOnlyTheWorkerHasAMinuteForTheHead) {
  runs(kWorker, 2, 0, StopSign::Starting);
  story.live(seconds(59));
  EXPECT_TRUE(is_planned_stop(story.node("a")));
  EXPECT_EQ(asked(), Names{});
  story.live(seconds(2));
  EXPECT_EQ(asked(), Names{"check head"});
}

TEST_F(TwoParts, OnlyTheHeadsHostLearnsWhatTheWorkerDoes) {
  const PartsWatch head = story.engine.watches("m2").front().other_parts;
  EXPECT_EQ(head.signs, std::set{ActivitySign::CpuRests});
  EXPECT_EQ(head.workers, (PartLives{{"m3/worker.service", 1}}));
  EXPECT_EQ(story.engine.watches("m3").front().other_parts,
            PartsWatch{.role = PartsWatch::Role::Worker});
}

class WorkerFirst : public TwoParts {
 protected:
  WorkerFirst() : TwoParts(two_parts(true)) {}
};

TEST_F(WorkerFirst, TheNodesHostIsTheOneThatHasItsAddress) {
  EXPECT_EQ(spec_of(state(), "a")->host, "m2");
  EXPECT_EQ(story.engine.watches("m3").front().parts.front().unit, kHead);
  const std::uint64_t revision = state().revision;
  ASSERT_TRUE(story.tell(command::ApplySpec{.spec = two_parts(true), .by = "test"}).ok);
  EXPECT_EQ(state().revision, revision) << "the same files change nothing";
  ends(kHead);
  story.live(seconds(4));
  hosts_do(6);
  EXPECT_EQ(asked(), (Names{"check worker", "check head", "stop head", "stop worker",
                            "start worker", "start head"}));
}

}  // namespace fettle::core::part_reports_test
