// Stories of one unit of systemd: what is asked of it, and when it counts as started.
#include "core/act/unit_work.h"

#include <gtest/gtest.h>

namespace fettle::core::unit_work_test {
namespace {

using std::chrono::minutes;
using std::chrono::seconds;
using Ask = UnitWork::Ask;

constexpr Duration kPatience = seconds(30);

UnitOrder restart() {
  return {
      .unit = "vllm.service", .kill_after = kPatience, .fault_age = seconds(10), .serves = true};
}
UnitFacts running(const std::string& invocation, Duration age) {
  return {.load = "loaded",
          .active = "active",
          .result = "success",
          .invocation = invocation,
          .pid = 7,
          .age = age};
}
UnitFacts stopping(const std::string& invocation) {
  UnitFacts facts = running(invocation, minutes(10));
  facts.active = "deactivating";
  facts.job = true;
  return facts;
}
UnitFacts failed(const std::string& end) {
  return {
      .load = "loaded", .active = "failed", .result = "exit-code", .invocation = "b", .end = end};
}

class Story {
 public:
  explicit Story(UnitOrder order) : work(std::move(order)) {}
  UnitWork::Next hears(const UnitFacts& facts) { return work.heard(now, facts); }
  void pass(Duration time) { now = now + time; }
  UnitWork work;
  Time now{seconds(100).count() * 1'000'000'000};
};

UnitFacts scheduled() {
  UnitFacts facts = failed("exit code 1");
  facts.active = "activating";
  return facts;
}

TEST(UnitWork, APartsFirstStartDoesNotWaitForItsSupervisor) {
  for (const bool is_seen_running : {true, false}) {
    Story story({.what = UnitOrder::What::Start, .unit = "head.service", .only_one_try = true});
    EXPECT_EQ(story.hears({.load = "loaded", .active = "inactive", .invocation = "a"}).ask,
              Ask::Start);
    if (is_seen_running) story.hears(running("b", seconds(0)));
    const auto result = story.hears(scheduled()).answer;
    ASSERT_TRUE(result);
    EXPECT_TRUE(flag_option(result->output, kStartEnded));
  }
}

TEST(UnitWork, AStartDoesNotWaitForRestartSec) {
  Story story({.what = UnitOrder::What::Start, .unit = "head.service"});
  EXPECT_EQ(story.hears(scheduled()).ask, Ask::Restart);
}

TEST(UnitWork, ARestartIsDoneOnceTheNewProcessAcceptsConnections) {
  Story story(restart());
  EXPECT_EQ(story.hears(running("a", minutes(10))).ask, Ask::Restart);
  EXPECT_FALSE(story.work.awaits_port()) << "the old process may still accept";
  EXPECT_EQ(story.hears(stopping("a")).ask, Ask::Nothing);
  story.pass(seconds(4));
  EXPECT_FALSE(story.hears(running("b", seconds(0))).answer);
  EXPECT_TRUE(story.work.awaits_port());
  story.pass(seconds(40));
  const auto next = story.work.accepts(story.now);
  ASSERT_TRUE(next.answer);
  EXPECT_EQ(next.answer->state, TaskState::Done);
  EXPECT_EQ(next.answer->text, "vllm.service started within 44 s");
}

TEST(UnitWork, WhatDoesNotStopIsKilledOnce) {
  Story story(restart());
  EXPECT_EQ(story.hears(running("a", minutes(10))).again, story.now + kPatience);
  story.hears(stopping("a"));
  story.pass(kPatience - seconds(1));
  EXPECT_EQ(story.work.tick(story.now).ask, Ask::Nothing);
  story.pass(seconds(1));
  EXPECT_EQ(story.work.tick(story.now).ask, Ask::Kill);
  EXPECT_EQ(story.hears(stopping("a")).ask, Ask::Nothing) << "once is enough";
  story.hears(running("b", seconds(0)));
  EXPECT_EQ(story.work.accepts(story.now).answer->text,
            "vllm.service started within 30 s; it had to be killed after 30 s");
}

TEST(UnitWork, AStopGetsItsUnitsOwnTimeoutUnlessTheOrderHasOne) {
  const auto patience = [](Duration kill_after, Duration own) {
    Story story({.unit = "vllm.service", .kill_after = kill_after});
    UnitFacts facts = running("a", minutes(10));
    facts.stop_timeout = own;
    return story.hears(facts).again - story.now;
  };
  EXPECT_EQ(patience(seconds(0), minutes(5)), minutes(5));
  EXPECT_EQ(patience(seconds(0), seconds(10)), seconds(30));
  EXPECT_EQ(patience(seconds(5), minutes(5)), seconds(5));
}

TEST(UnitWork, WhatSomebodyStoppedStaysStoppedUnlessAPersonAsks) {
  UnitFacts stopped = failed("exit code 0");
  stopped.active = "inactive";
  stopped.told_to_stop = true;
  stopped.how_to_start = "systemctl start vllm.service";
  const auto refused = Story(restart()).hears(stopped).answer;
  ASSERT_TRUE(refused);
  EXPECT_EQ(refused->state, TaskState::Refused);
  EXPECT_EQ(refused->text,
            "somebody stopped vllm.service, so it stays stopped. To start it: systemctl start "
            "vllm.service");
  UnitOrder order = restart();
  order.by_person = true;
  EXPECT_EQ(Story(order).hears(stopped).ask, Ask::Restart);
  stopped.told_to_stop = false;
  EXPECT_EQ(Story(restart()).hears(stopped).ask, Ask::Restart) << "it ended by itself";
}

TEST(UnitWork, OnlyWhatStillRunsIsKilled) {
  Story prepares(restart());
  prepares.hears(running("a", minutes(10)));
  UnitFacts pulling = running("b", seconds(0));
  pulling.active = "activating";  // its ExecStartPre runs, and its main process does not yet
  pulling.pid = 0;
  pulling.job = true;
  prepares.hears(pulling);
  prepares.pass(minutes(5));
  EXPECT_EQ(prepares.work.tick(prepares.now).ask, Ask::Nothing);
  Story stops(restart());
  stops.hears(running("a", minutes(10)));
  UnitFacts commanded = stopping("a");
  commanded.stop_command = true;
  stops.hears(commanded);
  stops.pass(minutes(1));
  EXPECT_EQ(stops.work.tick(stops.now).ask, Ask::Nothing) << "its own ExecStop is at it";
  EXPECT_EQ(stops.hears(stopping("a")).ask, Ask::Kill) << "and is over now";
}

TEST(UnitWork, AStartIsDoneOnceItAcceptsConnections) {
  UnitOrder order{.what = UnitOrder::What::Start, .unit = "vllm.service", .serves = true};
  Story story(order);
  UnitFacts idle{.load = "loaded", .active = "inactive", .result = "success"};
  const auto next = story.hears(idle);
  EXPECT_EQ(next.ask, Ask::Start);
  EXPECT_EQ(next.again, kNever) << "there is nothing to kill";
  story.hears(running("b", seconds(0)));
  EXPECT_EQ(story.work.accepts(story.now).answer->state, TaskState::Done);
}

TEST(UnitWork, WhatIsLoadingIsLeftToLoadHoweverLongThatTakes) {
  Story story(restart());
  UnitFacts loading = running("b", minutes(8));
  loading.active = "activating";  // Type=notify: until it says that it is ready
  loading.job = true;
  EXPECT_EQ(story.hears(loading).ask, Ask::Nothing);
  EXPECT_TRUE(story.work.awaits_port());
  Story waits(restart());
  waits.hears(stopping("a"));
  waits.pass(minutes(8));
  EXPECT_EQ(waits.hears(running("b", minutes(7))).ask, Ask::Nothing)
      << "the fault has grown older meanwhile, too";
}

TEST(UnitWork, AUnitWithoutAMainProcessRunsIfSystemdSaysSo) {
  Story story(restart());
  story.hears(running("a", minutes(10)));
  UnitFacts composed = running("b", seconds(0));
  composed.pid = 0;  // Type=oneshot, RemainAfterExit=yes
  story.hears(composed);
  EXPECT_TRUE(story.work.accepts(story.now).answer);
}

TEST(UnitWork, APersonsOrderThatIsUnderWayIsAwaited) {
  Story story(restart());
  EXPECT_EQ(story.hears(stopping("a")).ask, Ask::Nothing);
  UnitFacts stopped = failed("killed by signal 15");
  stopped.active = "inactive";
  stopped.told_to_stop = true;
  EXPECT_EQ(story.hears(stopped).answer->state, TaskState::Refused);
}

TEST(UnitWork, WhatSystemdHasRestartedSinceTheFaultIsLeftToStart) {
  Story story(restart());
  EXPECT_EQ(story.hears(running("b", seconds(9))).ask, Ask::Nothing);
  EXPECT_TRUE(story.work.awaits_port());
  const TaskResult result = story.work.accepts(story.now).answer.value();
  EXPECT_EQ(result.text, "vllm.service was running again already");
  EXPECT_TRUE(flag_option(result.output, "fresh")) << "so that it does not count as a restart";
  EXPECT_EQ(Story(restart()).hears(running("a", seconds(15))).ask, Ask::Restart)
      << "that process is the one that failed";
  UnitOrder order = restart();
  order.by_person = true;
  EXPECT_EQ(Story(order).hears(running("b", seconds(9))).ask, Ask::Restart)
      << "a person means what they say";
}

TEST(UnitWork, AProcessThatEndsAtEachStartIsGivenUp) {
  Story story(restart());
  story.hears(running("a", minutes(10)));
  EXPECT_FALSE(story.hears(running("b", seconds(0))).answer);
  UnitFacts again = running("c", seconds(0));
  again.end = "exit code 2";
  EXPECT_FALSE(story.hears(again).answer);
  again.invocation = "d";
  EXPECT_FALSE(story.hears(again).answer);
  again.invocation = "e";
  const auto next = story.hears(again);
  ASSERT_TRUE(next.answer);
  EXPECT_EQ(next.answer->state, TaskState::Failed);
  EXPECT_EQ(next.answer->text, "vllm.service ended 3 times while it started: exit code 2");
}

TEST(UnitWork, AnEndWithoutAnotherStartIsAFailureAtOnce) {
  Story story(restart());
  story.hears(running("a", minutes(10)));
  story.hears(running("b", seconds(0)));
  EXPECT_EQ(story.hears(failed("exit code 2")).answer->text,
            "vllm.service ended while it started: exit code 2");
}

TEST(UnitWork, NoUnitOrOneThatSystemdGaveUpOnIsAFailure) {
  UnitFacts facts{.load = "not-found", .active = "inactive"};
  EXPECT_EQ(Story(restart()).hears(facts).answer->text,
            "there is no unit vllm.service on this host");
  facts = failed("exit code 1");
  facts.result = "start-limit-hit";
  EXPECT_EQ(Story(restart()).hears(facts).answer->text,
            "systemd has given up on vllm.service, which ended at each start: exit code 1");
}

TEST(UnitWork, TheBuiltInRestartGoesOnWhereSystemdHasGivenUp) {
  UnitOrder order = restart();
  order.lifts_start_limit = true;
  UnitFacts facts = failed("exit code 1");
  facts.result = "start-limit-hit";
  EXPECT_EQ(Story(order).hears(facts).ask, Ask::Restart);
}

TEST(UnitWork, ARepeatedRestartOnlyWatchesWhileSystemdTries) {
  UnitOrder order = restart();
  order.awaits_supervisor = true;
  Story story(order);
  UnitFacts scheduled = failed("exit code 1");
  scheduled.active = "activating";
  EXPECT_EQ(story.hears(scheduled).ask, Ask::Nothing);
  story.hears(running("c", seconds(0)));
  story.hears(running("d", seconds(0)));
  const TaskResult result = story.hears(running("e", seconds(0))).answer.value();
  EXPECT_EQ(result.text, "vllm.service ended 3 times while it started: exit code 1");
  EXPECT_TRUE(flag_option(result.output, kStartEnded));
}

TEST(UnitWork, AHungStartIsReplacedButItsSuccessorIsNot) {
  UnitOrder order = restart();
  order.fault_age = seconds(70);
  order.start_hangs = true;
  UnitFacts notifies = running("b", seconds(65));
  notifies.active = "activating";
  notifies.job = true;
  EXPECT_EQ(Story(order).hears(notifies).ask, Ask::Restart);
  EXPECT_EQ(Story(order).hears(running("c", seconds(2))).ask, Ask::Nothing);
}

TEST(UnitWork, OnlyAKillOfTheNewProcessCountsAsOneForMemory) {
  for (const bool again : {false, true}) {
    Story story(restart());
    UnitFacts killed = failed("killed by signal 9");
    killed.out_of_memory = true;
    story.hears(killed);
    killed.invocation = again ? "c" : "b";
    EXPECT_EQ(flag_option(story.hears(killed).answer.value().output, kStartOutOfMemory), again);
  }
}

TEST(UnitWork, AUnitWithoutAPortHasStartedOnceItRunsForAWhile) {
  UnitOrder order = restart();
  order.serves = false;
  Story story(order);
  story.hears(running("a", minutes(10)));
  const auto next = story.hears(running("b", seconds(0)));
  EXPECT_FALSE(next.answer);
  EXPECT_EQ(next.again, story.now + UnitWork::kSteady);
  story.pass(UnitWork::kSteady);
  EXPECT_EQ(story.work.tick(story.now).answer->state, TaskState::Done);
}

TEST(UnitWork, AStopIsDoneOnceItIsGone) {
  UnitOrder order = restart();
  order.what = UnitOrder::What::Stop;
  Story story(order);
  EXPECT_EQ(story.hears(running("a", minutes(10))).ask, Ask::Stop);
  EXPECT_FALSE(story.hears(stopping("a")).answer);
  EXPECT_EQ(story.hears(failed("killed by signal 15")).answer->text,
            "vllm.service stopped within 0 s");
}

TEST(UnitWork, AUnitThatAPersonStoppedWouldNotBeRestarted) {
  UnitOrder check = restart();
  check.what = UnitOrder::What::Check;
  UnitFacts facts = failed("");
  EXPECT_EQ(Story(check).hears(facts).answer->state, TaskState::Done);
  EXPECT_EQ(Story(check).hears(running("a", minutes(10))).answer->state, TaskState::Done);
  facts.told_to_stop = true;
  EXPECT_EQ(Story(check).hears(facts).answer->state, TaskState::Refused);
}

TEST(UnitWork, AStartThatSystemdRefusesAfterCrashesNamesTheStartLimit) {
  Story story(restart());
  ASSERT_EQ(story.hears(failed("exit code 1")).ask, Ask::Restart);
  const std::string text = story.hears(failed("exit code 1")).answer->text;
  EXPECT_TRUE(text.starts_with("systemd did not start vllm.service: its start limit")) << text;
}

TEST(UnitWork, AUnitThatAPersonStoppedIsNotTakenForOneThatFettleStopped) {
  UnitOrder stop = restart();
  stop.what = UnitOrder::What::Stop;
  UnitFacts facts = failed("");
  facts.told_to_stop = true;
  EXPECT_EQ(Story(stop).hears(facts).answer->state, TaskState::Refused);
  facts.told_to_stop = false;
  EXPECT_EQ(Story(stop).hears(facts).answer->state, TaskState::Done) << "it crashed";
}

}  // namespace
}  // namespace fettle::core::unit_work_test
