// When the triggers `when`, `log` and `schedule` fire at a member.
#include "core/detect/trigger_judge.h"

#include <gtest/gtest.h>

#include <set>

#include "core/detect/script_watch.h"

namespace fettle::core::trigger_judge_test {
namespace {

using namespace std::chrono_literals;

struct Fires : ::testing::Test {
  /// How many different firings show in this time.
  std::size_t within(Duration span, Duration step = 1s) {
    std::set<std::int64_t> times;
    for (const Time end = now + span; now < end; now = now + step) {
      for (const auto& [name, firing] : judge.judge(now, wall(), zones)) times.insert(firing.at.ms);
    }
    return times.size();
  }
  [[nodiscard]] WallTime wall() const { return {now.ns / 1'000'000}; }

  TriggerJudge judge;
  TriggerJudge::Zones zones;
  Time now = Time{} + std::chrono::sys_days(2027y / 1 / 1).time_since_epoch();
};

TEST_F(Fires, DailyAlsoAtATimeThatSummerTimeSkipsOrRepeats) {
  zones["Europe/Berlin"] = std::chrono::locate_zone("Europe/Berlin");
  TriggerSpec trigger;
  trigger.verdict = Trigger::Schedule;
  trigger.schedule = "daily 02:30";
  trigger.location = "Europe/Berlin";
  judge.watch({{"nightly", {trigger}}});
  EXPECT_EQ(within(100min, 5min), 1U) << "at 01:30 UTC";
  for (int day = 1; day < 365; ++day) ASSERT_EQ(within(24h, 5min), 1U) << day;
}

TEST_F(Fires, OnceForAConditionAndNotOnAStaleReading) {
  TriggerSpec trigger;
  trigger.verdict = Trigger::When;
  trigger.when = "disk.free < 5";
  trigger.lasts = 1min;
  judge.watch({{"full", {trigger}}});
  EXPECT_EQ(within(5min), 0U) << "unknown is not zero";
  judge.read("disk.", {{"disk.free", 1.0}}, now + 50s);
  EXPECT_EQ(within(5min), 0U);
  judge.read("disk.", {{"disk.free", 1.0}}, kNever);
  EXPECT_EQ(within(1min), 0U);
  EXPECT_EQ(within(1h), 1U);
}

TEST_F(Fires, AgainAfterARestartOnlyForAConditionOnTheProcess) {
  for (const std::string reading : {"own.value", "process.memory"}) {
    judge = {};
    TriggerSpec trigger;
    trigger.verdict = Trigger::When;
    trigger.when = reading + " > 5";
    trigger.lasts = 1min;
    judge.watch({{"restart", {trigger, true}}});
    judge.read("", {{reading, 9.0}}, kNever);
    judge.probed({.probe = "process", .host = {.life = 1}}, kNever);
    EXPECT_EQ(within(2min), 1U);
    const WallTime first = judge.judge(now, wall(), {}).at("restart").at;
    judge.probed({.probe = "process", .host = {.life = 2}}, kNever);
    EXPECT_EQ(within(1min), 0U) << "it has not held for a minute at the new process";
    EXPECT_EQ(judge.judge(now, wall(), {}).at("restart").at == first, reading == "own.value");
  }
}

TEST_F(Fires, OnceMoreForAllLinesThatCameTooSoon) {
  TriggerSpec trigger;
  trigger.verdict = Trigger::Log;
  trigger.log = "job";
  judge.watch({{"save", {trigger}}});
  for (const char* line : {"job 1", "job 2", "job 3"}) {
    judge.matched("save", line, wall());
    within(1s);
  }
  EXPECT_EQ(within(1min), 2U);
  EXPECT_EQ(judge.judge(now, wall(), {}).at("save").values.at(kLogLine),
            Value(std::string("job 3")));
}

TEST_F(Fires, NotAgainstANewProcessForALineOfTheOldOne) {
  TriggerSpec trigger;
  trigger.verdict = Trigger::Log;
  trigger.log = "error";
  judge.watch({{"restart", {trigger, true}}});
  judge.matched("restart", "error", wall());
  EXPECT_EQ(within(5s), 1U);
  judge.started(wall());
  EXPECT_EQ(within(5s), 0U);
}

TEST_F(Fires, ForALineFromTheBeginningOfALongStart) {
  TriggerSpec trigger;
  trigger.verdict = Trigger::Log;
  trigger.log = "no gpu";
  judge.watch({{"restart", {trigger, true}}});
  const WallTime written = wall();
  now = now + 20min;
  Sample process{
      .probe = "process", .at = now, .readings = {{"age", Duration(20min)}}, .host = {.life = 1}};
  judge.probed(process, kNever);
  judge.matched("restart", "no GPU", written);
  within(20min);
  process.host.start.served = true;
  judge.probed(process, kNever);
  EXPECT_EQ(within(11min), 1U);
  EXPECT_EQ(within(1min), 0U);
}

TEST_F(Fires, NeverWithoutItsReadingWhichIsNamed) {
  TriggerSpec trigger;
  trigger.verdict = Trigger::When;
  trigger.when = "disk.free < 5 && gpu.temperature > 85 && !has(ps.model)";
  judge.watch({{"hot", {trigger}}});
  judge.read("disk.", {{"disk.free", 9.0}}, now);
  EXPECT_EQ(judge.missing_readings(), (Texts{{"hot", "gpu.temperature"}}));
  judge.read("gpu.", {{"gpu.temperature", 40.0}}, now);
  judge.read("gpu.", {}, now);
  EXPECT_EQ(judge.missing_readings(), Texts{});
}

TEST(ScriptWatch, WarnsOfAListOfNumbersOnlyIfTheValueIsUsed) {
  ProbeSpec probe{.name = "heat"};
  probe.fall = 1;
  const auto warns = [&](const std::string& text) {
    ScriptWatch scripts;
    scripts.probed({}, probe, {.outcome = Outcome::Pass, .readings = {{"text", text}}});
    return !scripts.problems().empty();
  };
  EXPECT_FALSE(warns("70 91"));
  probe.warn = "value > 85";
  for (const char* text : {"70 91", "70 % 91.5 % 3 %"}) EXPECT_TRUE(warns(text)) << text;
  for (const char* text : {"", "70", "70 of 100", "OK | a=1 b=2"})
    EXPECT_FALSE(warns(text)) << text;
}

}  // namespace
}  // namespace fettle::core::trigger_judge_test
