// Restarts that do not help, starts that hang, and starts that share a GPU. These stories run
// against planted defects too (tests/sim/mutants).
#include <gtest/gtest.h>

#include "core/detect/activity/start_activity.h"
#include "core/health/hang_limit.h"
#include "core/repair/next/gateway_watches.h"
#include "core/repair/next/next_act.h"
#include "tests/support/dead_ends.h"
#include "tests/support/told_story.h"
#include "tests/support/unit_story.h"

namespace fettle::core::starts_test {

using std::chrono::hours;
using std::chrono::minutes;
using std::chrono::seconds;

Spec slow_starters(const Names& nodes) {
  Spec spec = unit_spec(nodes);
  spec.services[0].probes[0].start_period = minutes(15);
  return spec;
}

/// Each node is the only one of its service, with these GPUs of m2.
Spec neighbours(const std::map<std::string, Names>& gpus) {
  Spec spec = slow_starters({"a"});
  spec.services.clear();
  for (const auto& [name, its] : gpus) {
    ServiceSpec& service = spec.services.emplace_back(slow_starters({name}).services[0]);
    service.name = "only-" + name;
    service.nodes[0].gpus = its;
  }
  return spec;
}

/// m2 reports on the nodes' processes. A restart stays open until the story ends it.
class Host : public ToldStory {
 public:
  /// Without `sight`, m2 sees no process at all.
  explicit Host(const Spec& spec, std::optional<Sight> sight = Sight::Port)
      : ToldStory(spec), start{.boot = 1, .sight = sight.value_or(Sight::None)} {
    MemberFacts facts = engine.state().members.at("m2");
    facts.allow["units"] = {"*.service"};
    meets(facts);
    acts[kRestartUnit] = TaskState::Open;
    for (const ServiceSpec& service : spec.services) {
      if (!sight) break;
      for (const NodeSpec& one : service.nodes) spawns(one.name);
    }
    live(minutes(20));
    begin();
  }

  void reports(const std::string& name = "a", StopSign stop = StopSign::None) {
    const bool lives = lives_[name] != 0;
    if (name == "a") start.stall = stall();
    says("m2", name,
         {.question = kProcess,
          .grade = lives ? Verdict::Healthy : Verdict::Down,
          .outcome = lives ? Outcome::Pass : Outcome::Exited,
          .host = {.stop = stop, .life = lives_[name], .start = start}});
    waits(Duration{0});
  }
  void spawns(const std::string& name = "a", StopSign stop = StopSign::None) {
    lives_[name] = ++processes_;
    if (name == "a") spawned_at_ = now;
    start.idle = start.memory_kill = false;
    reports(name, stop);
  }
  void crashes(const std::string& name = "a", StopSign stop = StopSign::None) {
    lives_[name] = 0;
    reports(name, stop);
    dies(name);
  }
  void idles() {
    waits(kIdleStartFor);
    start.idle = true;
    reports();
  }
  [[nodiscard]] std::optional<StartLimits> limits() const {
    return engine.watches("m2").at(0).hangs.start;
  }
  void restart_ends(const std::string& name, const TaskResult& result) {
    const auto task = std::find_if(performed.rbegin(), performed.rend(), [&](const Task& one) {
      return one.action == kRestartUnit && text_option(one.input, "node") == name;
    });
    ASSERT_NE(task, performed.rend());
    tell(command::TaskFinished{task->key, result});
    waits(Duration{0});
  }
  void start_fails(const std::string& name = "a") {
    crashes(name);
    restart_ends(name, {TaskState::Failed, "exit code 1", {{kStartEnded, true}}});
  }
  void start_succeeds(const std::string& name, Duration after) {
    spawns(name);
    waits(after);
    restart_ends(name, {TaskState::Done, "", {}});
    says("m1", name,
         {.question = {FaultClass::Reachability, From::Each},
          .grade = Verdict::Healthy,
          .outcome = Outcome::Pass,
          .ends_start = true});
    returns(name);
  }
  /// Lets time pass, answers what is cancelled as a host does, and checks for dead ends.
  void waits(Duration length) {
    live(length);
    if (stall() != start.stall) return reports();
    for (const Effect& effect : engine.outstanding()) {
      const auto* cancel = std::get_if<effect::Cancel>(&effect);
      if (cancel != nullptr) tell(command::TaskFinished{cancel->key, {TaskState::InDoubt, "", {}}});
    }
    live(Duration{0});
    EXPECT_EQ(dead_ends_.check(engine), "");
    EXPECT_LE(next().in_full().size(), kNextActMax);
  }
  /// The seconds until the next restart is ordered, up to two hours.
  int until_restart() {
    int waited = 0;
    for (const std::size_t before = restarts(); restarts() == before && waited < 7200; waited += 10)
      waits(seconds(10));
    return waited;
  }
  [[nodiscard]] std::size_t restarts() const { return units_of(*this, kRestartUnit).size(); }
  [[nodiscard]] NextAct next(const std::string& name = "a") const {
    return next_act(engine.state(), name);
  }
  [[nodiscard]] auto alerts_with(const std::string& words) const {
    return std::ranges::count_if(heard, [&](const Message& one) { return core::says(one, words); });
  }

  StartReport start;

 private:
  /// How m2 assesses node `a`, which has been idle since it was spawned if `start.idle` is set.
  [[nodiscard]] std::optional<StartStall> stall() const {
    if ((!start.idle && start.spun == Duration{0}) || !limits()) return std::nullopt;
    const Duration age = now - spawned_at_;
    const Assessment found = assess_start({.now = now,
                                           .age = age,
                                           .idle_for = start.idle ? age : Duration{0},
                                           .stalled_for = start.spun},
                                          *limits());
    if (found.deadline > now + hours(1)) return std::nullopt;
    return StartStall{found.report.limit->length, std::max(found.deadline - now, Duration{0}),
                      start.idle};
  }

  Time spawned_at_;
  std::map<std::string, std::uint64_t> lives_;
  std::uint64_t processes_ = 0;
  DeadEnds dead_ends_;
};

TEST(KeepTrying, TheOnlyNodeIsTriedEveryFiveMinutesAfterOneMoreAlert) {
  Host host(slow_starters({"a"}));
  host.crashes();
  host.waits(seconds(10));
  host.begin();
  for (const int pause : {30, 30, 60, 120, 240, 300, 300}) {
    host.start_fails();
    EXPECT_EQ(host.next().at, host.now + seconds(pause));
    EXPECT_EQ(host.until_restart(), pause);
  }
  ASSERT_EQ(host.heard.size(), 1U) << testing::PrintToString(host.heard);
  EXPECT_EQ(host.alerts_with("2 restarts did not help. Fettle tries again at"), 1) << host.heard[0];
  EXPECT_EQ(host.alerts_with("`keep_trying: false`"), 1);
  EXPECT_TRUE(flag_option(host.performed.back().input, "lifts_start_limit"));
  EXPECT_TRUE(flag_option(host.performed.back().input, "awaits_supervisor"));
}

TEST(KeepTrying, ThePauseGrowsToAnHourOnlyWhileAPeerServes) {
  Spec spec = slow_starters({"a", "b"});
  spec.services[0].nodes[1].host = "m3";
  Host host(spec);
  host.crashes();
  for (const int pause : {30, 30, 60, 120, 240, 480, 960, 1920, 3600, 3600}) {
    host.start_fails();
    EXPECT_EQ(host.until_restart(), pause);
  }
  host.start_fails();
  host.waits(minutes(1));
  host.dies("b");
  EXPECT_EQ(host.until_restart(), 240);
}

TEST(KeepTrying, TheTriesOfOneRepairDoNotDelayTheNext) {
  Host host(slow_starters({"a"}));
  host.crashes();
  for (int tries = 0; tries < 3; ++tries) {
    host.start_fails();
    host.until_restart();
  }
  host.start_succeeds("a", seconds(10));
  host.waits(seconds(10));
  host.crashes();
  EXPECT_EQ(host.until_restart(), 10);
}

TEST(KeepTrying, ThreeBrokenNodesSuspendNobodysRestart) {
  Host host(neighbours({{"a", {}}, {"b", {}}, {"c", {}}, {"d", {}}}));
  for (const char* name : {"a", "b", "c", "d"}) {
    host.crashes(name);
    host.start_fails(name);
  }
  EXPECT_EQ(host.restarts(), 4U);
}

TEST(KeepTrying, ItWaitsWhileAnotherProcessHasThePort) {
  Host host(slow_starters({"a"}));
  host.crashes();
  host.start.port_taken = true;
  host.start_fails();
  host.waits(minutes(30));
  EXPECT_EQ(host.restarts(), 1U);
  EXPECT_EQ(host.alerts_with("Another process has its port"), 1);
  host.start.port_taken = false;
  host.reports();
  EXPECT_EQ(host.restarts(), 2U);
}

TEST(KeepTrying, AProxyThatAlwaysHadThePortIsNoObstacle) {
  Host host(slow_starters({"a"}), Sight::Engine);
  host.crashes();
  host.start.port_taken = true;
  host.start_fails();
  EXPECT_EQ(host.until_restart(), 30);
}

TEST(KeepTrying, ItEndsAfterTwoStartsThatCameWithHarm) {
  const std::map<std::string, std::function<void(Host&)>> harms{
      {"a kill for memory", [](Host& host) { host.start.memory_kill = true; }},
      {"a reboot", [](Host& host) { ++host.start.boot; }},
      {"a neighbour's failure", [](Host& host) {
         host.dies("b");
         host.returns("b");
       }}};
  for (const auto& [words, harm] : harms) {
    SCOPED_TRACE(words);
    Spec spec = neighbours({{"a", {}}, {"b", {}}});
    spec.services[1].builtin = BuiltIn::Isolate;
    Host host(spec);
    host.crashes();
    for (const bool harmful : {true, false, false, true}) {
      host.spawns();
      if (harmful) harm(host);
      host.reports();
      host.start_fails();
      host.until_restart();
    }
    EXPECT_EQ(host.restarts(), 4U);
    EXPECT_GE(host.alerts_with("the last with " + words), 1) << testing::PrintToString(host.heard);
  }
}

TEST(KeepTrying, AnOpenRestartIsCancelledAfterTheSecondReboot) {
  Host host(slow_starters({"a"}));
  host.crashes();
  for (const NextAct::What next : {NextAct::What::Repair, NextAct::What::Operator}) {
    ++host.start.boot;
    host.reports();
    EXPECT_EQ(host.next().what, next);
  }
}

TEST(HungStart, ItIsRestartedAfterAMinuteAndThenThePatienceDoubles) {
  Host host(slow_starters({"a"}));
  host.crashes();
  host.spawns();
  host.idles();
  ASSERT_EQ(host.restarts(), 2U);
  EXPECT_TRUE(flag_option(host.performed.back().input, "start_hangs"));
  EXPECT_TRUE(host.node("a").reason.starts_with("its start showed no work"));
  for (const int patience : {120, 240}) {
    host.spawns();
    host.idles();
    EXPECT_EQ(host.next().at, host.now + seconds(patience - 60));
    EXPECT_EQ(hang_limit_of(host.engine.state(), "a"),
              (AppliedLimit{HangLimit::IdleStart, seconds(patience)}));
    EXPECT_EQ(host.until_restart(), patience - 60);
  }
  EXPECT_EQ(host.alerts_with("`keep_trying: false`"), 1);
}

TEST(HungStart, ItGetsTwiceTheLongestGoodStart) {
  Host host(slow_starters({"a"}));
  for (const int length : {200, 20}) {
    host.crashes();
    host.start_succeeds("a", seconds(length));
    host.waits(hours(1));
  }
  host.crashes();
  host.spawns();
  host.idles();
  EXPECT_EQ(host.until_restart(), 400 - 60);
}

TEST(HungStart, WorkThatResumesKeepsTheStartPeriod) {
  Host host(slow_starters({"a"}));
  host.crashes();
  host.start_succeeds("a", minutes(1));
  host.waits(hours(1));
  host.crashes();
  host.spawns();
  host.idles();
  host.start.idle = false;
  host.reports();
  host.waits(minutes(14));
  EXPECT_EQ(host.restarts(), 2U);
}

/// Crashes node `a`, whose process was first seen to serve at this age.
void crash_after_good_start(Host& host, Duration age) {
  host.start.recipe = {.command = 1, .arguments = 2};
  host.start.served = true;
  host.start.took = age;
  host.reports();
  host.start.served = false;
  host.crashes();
}

/// The seconds for which a new process spins until it is restarted, up to 14 minutes.
int spin_until_restart(Host& host) {
  host.start.spun = {};
  host.spawns();
  for (const std::size_t before = host.restarts();
       host.restarts() == before && host.start.spun < minutes(14);) {
    host.waits(seconds(20));
    host.start.spun += seconds(20);
    host.reports();
  }
  return static_cast<int>(host.start.spun / seconds(1));
}

TEST(SpinningStart, ItGetsThreeMinutesOrTwoGoodStartsAndThenThePatienceDoubles) {
  for (const auto& [good, limit] : {std::pair(10, 180), std::pair(150, 300)}) {
    Host host(slow_starters({"a"}));
    crash_after_good_start(host, seconds(good));
    if (host.limits()) ++host.start.boot;  // else it gets only a minute
    EXPECT_EQ(spin_until_restart(host), limit);
    EXPECT_TRUE(host.node("a").reason.starts_with("its start loaded nothing more"));
    EXPECT_EQ(spin_until_restart(host), 2 * limit);
  }
}

TEST(SpinningStart, InTheSameBootItGetsAMinuteOrTwoGoodStartsLessHalfOfTheirLoad) {
  for (const auto& [good, loaded, limit] :
       {std::tuple(1, 0, 60), std::tuple(80, 0, 160), std::tuple(80, 80, 120)}) {
    Host host(slow_starters({"a"}));
    host.start.loaded = seconds(loaded);
    crash_after_good_start(host, seconds(good));
    EXPECT_EQ(spin_until_restart(host), limit);
    EXPECT_EQ(host.limits()->stall, seconds(limit)) << "a doubling would end the hang";
    EXPECT_EQ(host.limits()->shared_gpu, minutes(3));
    EXPECT_EQ(spin_until_restart(host), 2 * limit);
  }
}

TEST(SpinningStart, ItWaitsWhileAnotherNodeLoadsOnItsGpu) {
  Host host(neighbours({{"a", {"0"}}, {"b", {"0"}}, {"c", {"1"}}}));
  crash_after_good_start(host, seconds(1));
  host.spawns();
  for (const std::string other : {"c", "b"}) {
    host.start.advances = true;
    host.crashes(other);
    host.spawns(other);
    EXPECT_EQ(host.limits()->waits, other == "b");
  }
  host.start.advances = false;
  host.start.spun = minutes(1);
  host.reports();
  EXPECT_FALSE(host.node("a").start.hangs) << "its host had not heard of that yet";
  host.reports("b");
  EXPECT_FALSE(host.limits()->waits);
}

TEST(SpinningStart, ItNeedsAGoodStartOfTheSameProgramFlagsAndModel) {
  Host changed(slow_starters({"a"}));
  crash_after_good_start(changed, seconds(10));
  ++changed.start.recipe.arguments;
  EXPECT_EQ(spin_until_restart(changed), 14 * 60);
  Host adopted(slow_starters({"a"}));
  crash_after_good_start(adopted, hours(5));
  EXPECT_EQ(spin_until_restart(adopted), 14 * 60);
}

TEST(SpinningStart, TheTimeThatAHostFindsInTheLogReplacesTheAgeOfTheProcess) {
  Host host(slow_starters({"a"}));
  host.start.served = true;
  for (const Duration took : {Duration{hours(5)}, Duration{seconds(150)}}) {
    host.start.took = took;
    host.reports();
  }
  crash_after_good_start(host, hours(6));  // a new fettled has not read the log yet
  EXPECT_EQ(spin_until_restart(host), 300);
}

TEST(LongStart, TheAlertSaysHowLongAWatchedStartTook) {
  Host host(slow_starters({"a"}));
  host.crashes();
  EXPECT_FALSE(host.next().in_full().contains("usually"));
  host.start_succeeds("a", minutes(4));
  host.waits(hours(2));
  host.begin();
  host.crashes();
  host.waits(minutes(1));
  EXPECT_TRUE(host.next().in_full().ends_with("A start usually takes 4 minutes."))
      << host.next().in_full();
  EXPECT_TRUE(host.heard.at(0).alert.text.contains("usually takes 4 minutes")) << host.heard.at(0);
}

TEST(LongStart, ADownloadOutlastsOnlyTheDefaultStartPeriodAndIsAlerted) {
  for (const int period : {15, 20}) {
    Spec spec = slow_starters({"a"});
    spec.services[0].probes[0].start_period = minutes(period);
    Host host(spec);
    host.crashes();
    host.start.advances = true;
    host.spawns();
    host.waits(minutes(period + 1));
    host.restart_ends("a", {TaskState::Failed, "it accepts no connection yet", {}});
    host.waits(minutes(10));
    ASSERT_EQ(host.restarts(), period == 15 ? 1U : 2U);
    if (period != 15) continue;
    EXPECT_EQ(host.alerts_with("has gone on loading or downloading"), 1)
        << testing::PrintToString(host.heard);
    host.start.advances = false;
    host.reports();
    EXPECT_EQ(host.until_restart(), 15 * 60);
  }
}

TEST(HungStart, AnIdleWrapperOrAnIdleNodeThatServesIsNone) {
  Host wrapped(slow_starters({"a"}), Sight::None);
  wrapped.crashes();
  wrapped.spawns();
  wrapped.idles();
  wrapped.waits(minutes(14));
  EXPECT_EQ(wrapped.restarts(), 1U);
  Host serving(slow_starters({"a"}));
  serving.spawns();
  serving.idles();
  EXPECT_EQ(serving.restarts(), 0U);
}

TEST(HungStart, AnOperatorsStartThatHangsBehind503IsRestartedToo) {
  Host host(slow_starters({"a"}));
  host.crashes("a", StopSign::Stopped);
  host.spawns("a", StopSign::Starting);
  for (const std::string& observer : Names(host.node("a").observers)) {
    host.says(observer, "a",
              {.question = {FaultClass::Reachability, From::Each},
               .grade = Verdict::Down,
               .outcome = Outcome::BadStatus,
               .findings = {.unavailable = true}});
  }
  host.waits(kIdleStartFor);
  EXPECT_TRUE(host.engine.watches("m2").at(0).hints.must_prove)
      << "else m2 does not read the start";
  EXPECT_FALSE(host.node("a").incident);
  host.start.idle = true;
  host.reports("a", StopSign::Starting);
  EXPECT_EQ(host.restarts(), 1U) << host.next().in_full();
}

TEST(HungStart, WhatItsHostSawBeforeARebootStillCounts) {
  Host host(slow_starters({"a"}));
  host.start = {.boot = 2};
  host.spawns("a", StopSign::Starting);
  host.dies("a");
  host.idles();
  EXPECT_TRUE(flag_option(host.performed.back().input, "start_hangs"));
}

TEST(KeepTrying, AnExitCountsAlsoWhereOnlyTheRuntimeShowsIt) {
  Host host(slow_starters({"a"}), std::nullopt);
  host.dies("a");
  host.restart_ends("a", {TaskState::Done, "", {}});
  host.says(
      "m2", "a",
      {.question = kProcess, .outcome = Outcome::Nothing, .host = {.stop = StopSign::ByItself}});
  EXPECT_EQ(host.until_restart(), 100);
  const Task& task = host.performed.back();
  EXPECT_GE(std::get<Duration>(task.input.at("fault_age")) - (task.deadline - host.now),
            seconds(100))
      << "else its host would replace a successor that is loading";
}

TEST(EarlyFault, ItsProcessIsNotTakenForASupervisorsReplacement) {
  for (const bool is_hang : {true, false}) {
    Host host(slow_starters({"a"}));
    const Time spawned_at = host.now;
    host.start.served = !is_hang;
    host.spawns();
    host.waits(seconds(21));
    for (const std::string& observer : is_hang ? Names{"m2"} : Names(host.node("a").observers)) {
      host.says(observer, "a",
                {.question = is_hang ? kProcess : Question{FaultClass::Reachability, From::Each},
                 .grade = Verdict::Down,
                 .outcome = is_hang ? Outcome::NoProgress : Outcome::Refused,
                 .age = seconds(20),
                 .host = is_hang ? HostReport{.life = 2, .start = host.start} : HostReport{}});
    }
    host.waits(seconds(5));
    ASSERT_EQ(host.restarts(), 1U) << host.next().in_full();
    const Task& task = host.performed.back();
    const Time fault = task.deadline - std::get<Duration>(task.input.at("fault_age"));
    EXPECT_GT(fault - spawned_at, seconds(5)) << "within that time, its host would spare it";
  }
}

TEST(KeepTrying, ASupervisorsLateStartGetsAWholeStartPeriod) {
  Host host(slow_starters({"a"}));
  host.crashes();
  host.waits(minutes(14));
  host.spawns();
  EXPECT_EQ(host.until_restart(), 15 * 60);
}

TEST(HungStart, AllPartsMustBeIdle) {
  Spec spec = slow_starters({"a"});
  spec.services[0].nodes[0].parts = {{"m2", "a.service"}, {"m3", "worker.service"}};
  Host host(spec);
  const auto worker = [&](bool idle) {
    host.says("m3", "a",
              {.question = kProcess,
               .grade = Verdict::Healthy,
               .outcome = Outcome::Pass,
               .host = {.life = 100,
                        .start = {.sight = Sight::Engine,
                                  .idle = idle,
                                  .stall = idle ? host.start.stall : std::nullopt}}});
  };
  worker(false);
  host.crashes();
  host.spawns();
  host.idles();
  EXPECT_FALSE(host.node("a").start.hangs);
  worker(true);
  EXPECT_TRUE(host.node("a").start.hangs);
}

TEST(GpuTurn, AStartWaitsForAllItsGpusAndUnknownOnesBlockNobody) {
  Host host(neighbours({{"a", {"0"}}, {"b", {"0", "1"}}, {"c", {"1"}}, {"d", {}}}));
  for (const char* name : {"a", "b", "c", "d"}) host.crashes(name);
  EXPECT_EQ(units_of(host, kRestartUnit), (Names{"a.service", "c.service", "d.service"}));
  host.start_succeeds("a", minutes(2));
  EXPECT_TRUE(host.next("b").in_full().contains("c is starting on the same GPU"))
      << host.next("b").in_full();
  host.start_fails("c");
  EXPECT_EQ(units_of(host, kRestartUnit).back(), "b.service");
}

TEST(GpuTurn, ItEndsAfterTwiceTheLongestGoodStart) {
  Host host(neighbours({{"a", {"0"}}, {"b", {"all"}}}));
  host.crashes();
  host.start_succeeds("a", seconds(100));
  host.waits(hours(1));
  host.spawns("a", StopSign::Starting);  // by an operator
  host.dies("a");
  host.crashes("b");
  EXPECT_EQ(host.until_restart(), 200);
}

TEST(GpuTurn, AGpuOnWhichANodeWasSeenCountsAfterItsExit) {
  Host host(neighbours({{"a", {}}, {"b", {"GPU-7"}}}));
  ClassOpinion gpu{.question = kHardware, .grade = Verdict::Healthy, .outcome = Outcome::Pass};
  gpu.host.gpus = {{.index = 3, .uuid = "GPU-7"}};
  host.says("m2", "a", gpu);
  gpu.host.gpus.clear();
  host.says("m2", "a", gpu);
  host.crashes("a");
  host.crashes("b");
  EXPECT_EQ(host.restarts(), 1U);
}

TEST(GpuTurn, ANodeThatHasStartedOnAFaultyGpuGivesItAway) {
  Host host(neighbours({{"a", {"0"}}, {"b", {"0"}}}));
  ClassOpinion gpu{.question = kHardware, .grade = Verdict::Down, .outcome = Outcome::GpuFault};
  gpu.host.remedy = Remedy::Reset;
  host.says("m2", "a", gpu);
  host.crashes("a");
  host.spawns("a");
  host.crashes("b");
  EXPECT_EQ(host.restarts(), 0U);
  host.returns("a");
  EXPECT_EQ(host.node("a").verdict, Verdict::Down);
  EXPECT_EQ(units_of(host, kRestartUnit), Names{"b.service"});
}

TEST(HealthyNode, EndsItsRestartsWaitForTheOldAddress) {
  Spec spec = slow_starters({"a", "b"});
  Host host(spec, std::nullopt);
  host.dies("a");
  host.waits(seconds(15));
  spec.services[0].nodes[0].address.host = "10.0.9.9";
  host.tell(command::ApplySpec{.spec = spec});
  host.returns("a");
  host.waits(seconds(6));
  EXPECT_EQ(host.node("a").admin, Admin::InService);
  EXPECT_EQ(host.restarts(), 1U);
}

TEST(HealthyNode, EndsTheWaitForAHostThatWasLostDuringItsStart) {
  Host host(slow_starters({"a", "b"}));
  host.crashes();
  host.waits(seconds(1));
  host.spawns();
  host.loses("m2");
  host.returns("a");
  EXPECT_EQ(host.node("a").admin, Admin::InService);
}

TEST(HealthyNode, EndsTheWaitOnlyOnceItsProcessIsANewOne) {
  Host host(slow_starters({"a", "b"}));
  host.dies("a");
  host.returns("a");
  host.waits(seconds(20));
  EXPECT_EQ(host.node("a").admin, Admin::Isolated) << "its host may be about to stop it";
  host.crashes();
  host.spawns();
  host.returns("a");
  host.waits(seconds(6));
  EXPECT_EQ(host.node("a").admin, Admin::InService);
}

TEST(Starts, ThatHaveEndedHideAScriptsWarningForOnlyAMinute) {
  Spec spec = slow_starters({"a"});
  ProbeSpec script = spec.services[0].probes[0];
  script.name = script.kind = "exec";
  script.fault_class = FaultClass::Quality;
  script.from = From::Host;
  spec.services[0].probes.push_back(script);
  Host host(spec);
  host.crashes("a", StopSign::Stopped);
  host.spawns("a", StopSign::Starting);
  host.says(
      "m2", "a",
      {.question = script.question(), .grade = Verdict::Degraded, .outcome = Outcome::BadStatus});
  host.waits(minutes(5));
  EXPECT_FALSE(host.node("a").incident) << "it still loads";
  host.returns("a");
  host.waits(seconds(50));
  EXPECT_FALSE(host.node("a").incident);
  host.waits(seconds(20));
  EXPECT_EQ(host.node("a").verdict, Verdict::Degraded);
  EXPECT_TRUE(host.node("a").incident) << host.node("a").reason;
}

TEST(PlannedStart, NamesAScriptProbeThatFails) {
  Spec spec = slow_starters({"a"});
  ProbeSpec script = spec.services[0].probes[0];
  script.name = script.kind = "exec";
  script.fault_class = FaultClass::Quality;
  script.from = From::Host;
  spec.services[0].probes.push_back(script);
  Host host(spec);
  host.crashes("a", StopSign::Stopped);
  host.spawns("a", StopSign::Starting);
  host.says("m2", "a",
            {.question = script.question(),
             .grade = Verdict::Down,
             .outcome = Outcome::BadBody,
             .host = {.text = "its probe `exec` ended with exit code 2: no GPU"}});
  host.returns("a");
  host.waits(minutes(3));
  EXPECT_TRUE(host.node("a").reason.contains("no GPU")) << host.node("a").reason;
  EXPECT_EQ(host.alerts_with("no GPU"), 1) << testing::PrintToString(host.heard);
}

struct HungRunner : testing::Test {
  void hangs(bool one_runner = true) {
    host.says("m2", "a",
              {.question = kProcess,
               .grade = Verdict::Down,
               .outcome = Outcome::NoProgress,
               .findings = {.one_runner = one_runner},
               .host = {.life = 1, .start = host.start}});
    host.waits(seconds(5));
  }
  void freeze() {
    ASSERT_TRUE(
        host.tell(command::Freeze{.service = "chat", .length = minutes(2), .by = "anna"}).ok);
  }
  [[nodiscard]] bool orders_runner() const {
    return host.performed.back().input.contains(kOnlyRunner);
  }
  [[nodiscard]] bool ends_requests() const {
    const State& state = host.engine.state();
    return gateway_watch(state, state.spec.services[0]).nodes.at("a").hangs;
  }

  Host host{slow_starters({"a"})};
};

TEST_F(HungRunner, IsEndedAloneAndTheRestartFollowsIfThatFails) {
  hangs();
  EXPECT_TRUE(orders_runner());
  EXPECT_EQ(host.alerts_with("hung runner"), 1) << testing::PrintToString(host.heard);
  hangs(false);  // its model is missing now
  EXPECT_FALSE(ends_requests());
  host.restart_ends("a", {TaskState::Failed, "not served", {}});
  host.waits(seconds(2));
  EXPECT_EQ(host.restarts(), 2U);
  EXPECT_FALSE(orders_runner());
  EXPECT_FALSE(flag_option(host.performed.back().input, "again"));
  EXPECT_FALSE(host.next().in_full().contains("runner"));
}

TEST_F(HungRunner, AFreezeHoldsBackEachOfTheTwoStops) {
  freeze();
  hangs();
  EXPECT_EQ(host.restarts(), 0U);
  EXPECT_FALSE(ends_requests());
  host.until_restart();
  ASSERT_TRUE(orders_runner());
  freeze();
  host.restart_ends("a", {TaskState::Failed, "not served", {}});
  EXPECT_GE(host.until_restart(), 120);
  EXPECT_EQ(host.restarts(), 2U);
  EXPECT_FALSE(orders_runner());
}

TEST_F(HungRunner, AnyOtherHangGetsTheRestartAtOnce) {
  hangs(false);
  EXPECT_EQ(host.restarts(), 1U);
  EXPECT_FALSE(orders_runner());
  EXPECT_TRUE(ends_requests());
}

}  // namespace fettle::core::starts_test
