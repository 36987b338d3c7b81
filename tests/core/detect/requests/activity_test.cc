// What a node's host reads from its processes: when they hang, and when they work.
#include <gtest/gtest.h>

#include "base/bytes.h"
#include "tests/core/detect/requests/activity_rig.h"

namespace fettle::core::activity_test {

void grows(ProcessSample& one, int /*second*/) { one.anonymous_bytes += kMiB; }

TEST(IdleNode, TwentySecondsOfIdlenessWithWorkProveAHang) {
  Engine engine;
  EXPECT_DOUBLE_EQ(engine.reading<double>("cpu"), 0.9);
  engine.now.canary_waits = true;
  EXPECT_EQ(engine.run(60), 20);
  EXPECT_EQ(engine.reading<Duration>("idle"), seconds(60));
  EXPECT_EQ(engine.run(60, milliseconds(8)), 0) << "more probes do not end it";
  EXPECT_EQ(engine.run(5, milliseconds(900)), 1);
}

TEST(IdleNode, ARestBeforeTheWorkDoesNotMakeASlowEngineIdle) {
  for (const int cpu_ms : {4, 10}) {
    Engine engine;
    engine.run(60, Duration{0});
    engine.now.canary_waits = true;
    EXPECT_EQ(engine.run(60, milliseconds(cpu_ms)), cpu_ms == 4 ? 11 : 0);
  }
}

TEST(IdleNode, ANewProcessOfAUnitThatHasComputedNeedNotShowThatAgain) {
  Engine engine;
  ++engine.life;
  engine.now.canary_waits = true;
  engine.now.port_open = false;
  EXPECT_EQ(engine.run(60), 0) << "it starts";
  engine.now.port_open = true;
  EXPECT_EQ(engine.run(60), 1);
}

TEST(IdleNode, OnlyAFrontProcessThatServesProbesIsNotBusy) {
  const auto hangs = [](bool by_front, bool runnable) {
    Engine engine;
    engine.now.canary_waits = true;
    engine.now.runnable = runnable;
    for (int second = 0; second < 60; ++second) {
      if (by_front) engine.now.front_cpu += milliseconds(30);
      engine.run(1, milliseconds(30));
    }
    return engine.is_hung();
  };
  EXPECT_TRUE(hangs(true, false));
  EXPECT_FALSE(hangs(false, false)) << "a slow engine";
  EXPECT_FALSE(hangs(true, true)) << "it waits for a core";
}

TEST(IdleNode, TheWorkMustLastTenSecondsWithoutABreak) {
  Engine engine;
  EXPECT_EQ(engine.run(100), 0);
  EXPECT_FALSE(engine.needs.details);
  for (int round = 0; round < 3; ++round) {
    engine.now.requests_wait = true;
    EXPECT_EQ(engine.run(9), 0);
    EXPECT_TRUE(engine.needs.details);
    engine.now.requests_wait = false;
    EXPECT_EQ(engine.run(1), 0);
  }
  engine.now.requests_wait = true;
  EXPECT_EQ(engine.run(20), 11);
  engine.now.requests_wait = false;
  EXPECT_EQ(engine.run(60), 30);
}

TEST(IdleNode, AnyUseOrAnyDoubtIsNoProof) {
  using Change = void (*)(ProcessSample&);
  const std::vector<Change> changes{[](ProcessSample& s) { s.cpu += milliseconds(9); },
                                    [](ProcessSample& s) { s.cpu -= milliseconds(9); },
                                    [](ProcessSample& s) { s.gpu = GpuUse::Busy; },
                                    [](ProcessSample& s) { s.gpu = GpuUse::PartlyBusy; },
                                    [](ProcessSample& s) { s.gpu = GpuUse::Unknown; },
                                    [](ProcessSample& s) { s.gpu = GpuUse::Unattributed; },
                                    [](ProcessSample& s) { s.has_details = false; },
                                    [](ProcessSample& s) { s.is_whole = false; },
                                    [](ProcessSample& s) { s.served_at = s.at; },
                                    [](ProcessSample& s) { ++s.disk_reads; },
                                    [](ProcessSample& s) { s.waits_for_disk = true; },
                                    [](ProcessSample& s) { s.at = s.at + seconds(30); },
                                    [](ProcessSample& s) { s.canary_responded = s.at; }};
  for (std::size_t i = 0; i < changes.size(); ++i) {
    Engine engine;
    engine.now.canary_waits = true;
    for (int second = 0; second < 100; ++second) {
      changes[i](engine.now);
      ASSERT_EQ(engine.run(1), 0) << i;
    }
  }
}

TEST(IdleNode, AWrapperProvesNothingUnlessAProcessIsStopped) {
  Engine wrapper(milliseconds(0));
  wrapper.now.port_open = false;
  wrapper.run(1);
  wrapper.run(5, milliseconds(900));  // busy only while it starts
  wrapper.now.port_open = wrapper.now.canary_waits = true;
  wrapper.run(1, milliseconds(900));
  EXPECT_EQ(wrapper.run(300), 0);
  wrapper.now.stopped_cpu = seconds(1);
  EXPECT_EQ(wrapper.run(5), 1);
}

TEST(IdleNode, AKnownEngineNeedNotHaveBeenSeenBusy) {
  for (const bool is_engine : {false, true}) {
    Engine small(milliseconds(20));
    small.now.is_engine = is_engine;
    small.run(60, milliseconds(20));
    small.now.canary_waits = true;
    small.run(25, milliseconds(7));  // twice what llama.cpp takes for the probes
    EXPECT_EQ(small.is_hung(), is_engine);
    EXPECT_EQ(small.reading<Duration>(kWaited), seconds(24));
  }
}

TEST(IdleNode, AStartUpBehindAnOpenPortDoesNotShowThatTheyCompute) {
  Engine proxy(milliseconds(900));
  proxy.rule = ActivityRecorder(proxy.record);
  proxy.run(10, milliseconds(900));
  proxy.now.canary_waits = true;
  EXPECT_EQ(proxy.run(300), 0);
  proxy.run(2, milliseconds(900));
  EXPECT_EQ(proxy.run(60), 20);
}

TEST(IdleNode, ACanaryTestsWhetherARunningRequestOnlyWaitsForItsClient) {
  Engine engine;
  engine.now.requests_run = engine.now.requests_wait = engine.now.work_reported = true;
  EXPECT_EQ(engine.run(6), 0);
  EXPECT_EQ(engine.canaries, 1);
  engine.now.canary_responded = engine.now.at;
  EXPECT_EQ(engine.run(300), 0);
  EXPECT_EQ(engine.canaries, 11);
}

TEST(IdleNode, AReportFromBeforeTheIdlenessMayBeAboutAResponseThatIsOver) {
  Engine old;
  old.now.work_reported = true;
  old.run(60, milliseconds(900));
  EXPECT_EQ(old.run(200), 100);

  Engine fresh;
  fresh.run(5);
  fresh.now.work_reported = true;
  EXPECT_EQ(fresh.run(60), 15);
}

TEST(IdleNode, WithoutACanaryOrCountersItMayWaitForARemoteService) {
  for (const auto& [longest, limit] : {std::pair(1, 121), std::pair(60, 301)}) {
    Engine engine;
    engine.rule.watch({.hangs = {.has_canary = false}});
    engine.now.requests_wait = true;
    engine.now.work.longest_response = seconds(longest);
    EXPECT_EQ(engine.run(600), limit);
  }
}

TEST(IdleNode, AnUnreadableGpuAndASilentHealthPathTakeTwoMinutes) {
  Engine engine;
  engine.now.gpu = GpuUse::Unknown;
  engine.health(Outcome::Timeout);
  EXPECT_EQ(engine.run(600), 120);
}

TEST(NodeWithoutCounters, ItsStateFollowsTheTable) {
  const auto state = [](GpuUse gpu, Duration cpu, bool is_stopped = false) {
    Engine engine;
    engine.now.gpu = gpu;
    engine.now.canary_waits = true;
    if (is_stopped) engine.now.stopped_cpu = seconds(1);
    engine.run(40, cpu);
    return engine.rule.report().is;
  };
  EXPECT_EQ(state(GpuUse::Busy, kBusy, true), Activity::Stopped);
  EXPECT_EQ(state(GpuUse::NoGpu, milliseconds(1)), Activity::Idle);
  EXPECT_EQ(state(GpuUse::Unknown, milliseconds(1)), Activity::Computing) << "its GPU may work";
  EXPECT_EQ(state(GpuUse::NoGpu, kBusy), Activity::Computing) << "it may be one long job";
}

TEST(StoppedNode, NoGpuOrNeighbourStretchesItsLimit) {
  for (const GpuUse gpu : {GpuUse::Busy, GpuUse::Unknown, GpuUse::Unattributed}) {
    Engine engine;
    engine.now.gpu = gpu;
    engine.now.gpu_neighbour = engine.now.requests_run = true;
    engine.now.core_wait = 3;
    engine.now.stopped_cpu = seconds(1);
    EXPECT_EQ(engine.run(60, kBusy, grows), 21) << "its other ranks spin";
  }
}

TEST(StoppedNode, ItsFaultBeginsWithTheSignalThoughNoRequestIsSeen) {
  Engine engine;
  engine.now.stopped_cpu = seconds(1);
  engine.run(30);
  ASSERT_TRUE(engine.is_hung());
  EXPECT_GE(engine.reading<Duration>(kWaited), seconds(28));
}

TEST(StoppedNode, AStoppedHelperBesideAnEngineThatGoesOnIsNone) {
  Engine engine;
  engine.now.stopped_cpu = seconds(1);
  engine.now.requests_run = true;
  engine.run(10, kBusy, [](auto& one, int) { one.served_at = one.at; });
  EXPECT_EQ(engine.run(300, kBusy), 0) << "a long prompt";
}

TEST(StoppedNode, AnotherModelsResponsesHideNoStoppedRunner) {
  const auto hangs_after = [](int until_counters_stand) {
    Engine engine;
    engine.now.stopped_cpu = seconds(1);
    engine.now.requests_run = true;
    const Each serves = [](auto& one, int) { one.served_at = one.at; };
    engine.run(until_counters_stand, kBusy, serves);
    engine.stands(GpuUse::NoGpu, Step::ReadsUntimed);
    return engine.run(300, kBusy, serves);
  };
  EXPECT_EQ(hangs_after(10), 20);
  EXPECT_EQ(hangs_after(20), 0) << "the stopped process is not the one that counts";
}

TEST(StoppedNode, OneThatSignalsOnlyThrottleIsNone) {
  Engine engine;
  engine.now.canary_waits = true;
  EXPECT_EQ(engine.run(300, milliseconds(100), [](auto& one, int) { one.stopped_cpu = one.cpu; }),
            0);
}

TEST(BusyNode, ItsGpuChoosesTheLimit) {
  EXPECT_EQ(Engine().stands().run(700, kBusy), 40);
  EXPECT_EQ(Engine().stands(GpuUse::Busy).run(700, kBusy), 40);
  EXPECT_EQ(Engine().stands(GpuUse::Unattributed).run(700, kBusy), 100);
  EXPECT_EQ(Engine().stands(GpuUse::Idle).run(700, kBusy), 120);
  EXPECT_EQ(Engine().stands(GpuUse::Unknown).run(700, kBusy), 120);
  Engine shared;
  shared.now.gpu_neighbour = true;
  EXPECT_EQ(shared.stands(GpuUse::Busy).run(700, kBusy), 100);
  EXPECT_EQ(to_string(shared.rule.report()),
            "spinning: its CPU works, its GPU works, a neighbour uses its GPU");
  EXPECT_EQ(shared.reading<std::string>(kSpinLimit), "100s, because a neighbour uses its GPU");
}

TEST(BusyNode, RanksMayWaitOnTheirGpusForOneThatCompiles) {
  Engine engine;
  EXPECT_EQ(engine.stands(GpuUse::PartlyBusy).run(700, kBusy), 120);
  const ActivityReport report = engine.rule.report();
  EXPECT_EQ(to_string(report), "computing: its CPU works, only some of its GPUs work");
  const auto at_level = [&](std::uint32_t level) {
    return decode<ActivityReport>(encode(report, level), level).value();
  };
  EXPECT_EQ(at_level(kGateAssessment), report);
  EXPECT_EQ(at_level(kGateSomeGpusWork).signs, report.signs);
  EXPECT_EQ(to_string(at_level(kGateSomeGpusWork - 1)), "computing: its CPU works, its GPU works");
}

TEST(BusyNode, TheStepAfterACompilationHasWhatIsLeft) {
  Engine engine;
  EXPECT_EQ(engine.stands(GpuUse::Idle).run(60, kBusy), 0);
  engine.now.gpu = GpuUse::Busy;
  EXPECT_EQ(engine.run(100, kBusy), 20);
}

TEST(BusyNode, WaitsForACpuSlowTheClockButNeverStopIt) {
  const auto waits = [](double share, int until, GpuUse gpu = GpuUse::NoGpu) {
    return Engine().stands(gpu).run(700, milliseconds(100), [=](auto& one, int second) {
      one.core_wait = second <= until ? share : 0;
    });
  };
  EXPECT_EQ(waits(0.5, 700), 80);
  EXPECT_EQ(waits(5, 100), 130);
  EXPECT_EQ(waits(5, 700), 400);
  EXPECT_EQ(waits(5, 700, GpuUse::Idle), 600) << "`hang_after`";
}

TEST(BusyNode, ItsLimitDoublesThreeTimesAtTheSameWork) {
  Engine engine;
  for (const int limit : {40, 80, 160, 320, 320}) {
    EXPECT_EQ(engine.stands().run(400, kBusy), limit);
    engine.restart();
  }
  engine.stands(GpuUse::NoGpu, Step::Reads);
  EXPECT_EQ(engine.run(400, kBusy), 40) << "other work";
  engine.restart();
  engine.run(610, kBusy, [](auto& one, int) { one.served_at = one.at; });
  engine.stands(GpuUse::NoGpu, Step::Reads);
  EXPECT_EQ(engine.run(400, kBusy), 40) << "it has served for long";
}

TEST(PreparingNode, EachSignAloneEarnsHangAfter) {
  const std::map<std::string, Each> signs{
      {"growth", grows},
      {"a compiler", [](auto& one, int) { one.compiles = true; }},
      {"reads", [](auto& one, int) { one.disk_reads += kMiB; }},
      {"writes", [](auto& one, int) { one.disk_writes += kMiB; }},
      {"cached weights", [](auto& one, int) { one.mapped_bytes += kMiB; }},
      {"a download", [](auto& one, int) { one.loaded_bytes = kMiB / 4; }}};
  for (const auto& [name, sign] : signs) {
    Engine engine;
    EXPECT_EQ(engine.stands().run(100, kBusy, sign), 0) << name;
    EXPECT_TRUE(engine.reading<bool>(kPreparing)) << name;
    EXPECT_EQ(engine.run(600, kBusy, sign), 500) << name;
  }
}

TEST(PreparingNode, LogLinesAndWaitingClientsAreNoSign) {
  const auto piles_up = [](auto& one, int second) {
    one.disk_writes += 4096;
    one.new_clients = 5;
    one.client_bytes = second % 5 == 0 ? 100'000 : 1000;
    one.anonymous_bytes += second % 5 == 1 && second > 1 ? 12 * kMiB : kMiB;  // a decoded picture
  };
  EXPECT_EQ(Engine().stands().run(100, kBusy, piles_up), 40);
}

/// Mesa took 81 MiB in the first second of a large shader, and then next to nothing for a minute.
TEST(PreparingNode, ABurstJustBeforeTheStandstillCountsUnlessTheGpuOrATokenRefutesIt) {
  const auto after_burst = [](GpuUse gpu, bool token_follows) {
    Engine engine;
    engine.run(1, kBusy,
               [](auto& one, int) { one.anonymous_bytes = one.faulted_bytes = 81 * kMiB; });
    engine.now.faulted_bytes = 0;
    engine.run(1, kBusy, [=](auto& one, int) { one.served_at = token_follows ? one.at : Time{}; });
    return engine.stands(gpu).run(700, kBusy);
  };
  EXPECT_EQ(after_burst(GpuUse::NoGpu, false), 249);
  EXPECT_EQ(after_burst(GpuUse::Busy, false), 40);
  EXPECT_EQ(after_burst(GpuUse::PartlyBusy, false), 265);
  EXPECT_EQ(after_burst(GpuUse::Unattributed, false), 261);
  EXPECT_EQ(after_burst(GpuUse::NoGpu, true), 40);
}

TEST(PreparingNode, ABurstCountsAlsoAtANodeThatRestedUntilThen) {
  Engine engine;
  engine.run(60);
  engine.now.anonymous_bytes = 88 * kMiB;
  engine.run(3);
  EXPECT_GT(engine.stands().run(700, kBusy), 264);
}

TEST(PreparingNode, ALoadOnItsGpuRefutesNoGrowthOfAWorkerThatIsOnNone) {
  const auto until_hang = [](int worker_ends) {
    Engine engine;
    return engine.stands(GpuUse::Busy).run(700, kBusy, [&](auto& one, int second) {
      one.anonymous_bytes = one.off_gpu_bytes = second < worker_ends ? 88 * kMiB : 0;
    });
  };
  EXPECT_GT(until_hang(700), 264);
  EXPECT_LT(until_hang(60), 110);
}

/// An idle vLLM's gauges show no request until its first step has ended.
TEST(PreparingNode, GrowthCountsAlthoughTheStandstillIsSeenOnlyLater) {
  Engine engine;
  engine.run(1, kBusy, [](auto& one, int) { one.anonymous_bytes = one.faulted_bytes = 88 * kMiB; });
  engine.now.faulted_bytes = 0;
  engine.run(20, kBusy);
  EXPECT_EQ(engine.stands().run(700, kBusy), 251);
}

TEST(FailingHealthPath, OnlyWorkOutweighsIt) {
  const auto works_for = [](Outcome health, Duration cpu, const Each& each = nullptr) {
    Engine engine;
    engine.now.served_at = engine.now.at;
    engine.run(1, kBusy);
    engine.health(health);
    return engine.works_for(cpu, each);
  };
  EXPECT_EQ(works_for(Outcome::Timeout, milliseconds(160)), 599) << "a job";
  EXPECT_EQ(works_for(Outcome::Timeout, milliseconds(1)), 0);
  EXPECT_EQ(works_for(Outcome::BadStatus, kBusy), 9);
  EXPECT_EQ(works_for(Outcome::BadStatus, kBusy, grows), 599);
  EXPECT_EQ(works_for(Outcome::BadStatus, kBusy, [](auto& one, int) { one.served_at = one.at; }),
            1200);
}

TEST(FailingHealthPath, TheObserversGetTimeToSeeThatAJobHasEnded) {
  Engine engine;
  engine.health(Outcome::Timeout);
  engine.run(70, kBusy);
  engine.health(Outcome::Pass);
  EXPECT_EQ(engine.works_for(milliseconds(1)), 29);
}

/// The report of a start after so many seconds.
StartReport start_after(int length, const Each& each, std::optional<StartLimits> limits = {}) {
  Engine engine;
  if (limits) engine.rule.watch({.hangs = {.start = limits}});
  ++engine.life;
  engine.now = {
      .at = engine.now.at, .has_details = true, .io = 0, .gpu = GpuUse::NoGpu, .may_start = true};
  engine.run(length + 1, Duration{0}, each);
  return engine.sample.host.start;
}

TEST(StartActivity, ItIsIdleAMinuteAfterItsLastWork) {
  const auto logs = [](auto& one, int at) { one.io = std::min(at, 101); };
  EXPECT_FALSE(start_after(159, logs).idle);
  EXPECT_TRUE(start_after(160, logs).idle);
  EXPECT_TRUE(start_after(60, [](auto& one, int) { one.cpu += milliseconds(1); }).idle) << "timers";
  const auto responds = [](auto& one, int) {
    one.port_open = true;
    one.cpu += milliseconds(4);
  };
  EXPECT_TRUE(start_after(60, responds).idle);
}

TEST(StartActivity, AnyOneSignOfWorkKeepsItFromBeingIdle) {
  const std::map<std::string, Each> signs{
      {"a little CPU", [](auto& one, int) { one.cpu += milliseconds(2); }},
      {"a log line now and then",
       [](auto& one, int at) { one.io = static_cast<std::uint64_t>(at / 55); }},
      {"page faults", [](auto& one, int at) { one.disk_reads += at % 55 == 0 ? 1U : 0U; }},
      {"a wait for a disk", [](auto& one, int) { one.waits_for_disk = true; }},
      {"a wait for a core", [](auto& one, int) { one.runnable = true; }},
      {"the GPU", [](auto& one, int) { one.gpu = GpuUse::Busy; }},
      {"nothing can be read", [](auto& one, int) { one.io.reset(); }},
      {"readings are late", [](auto& one, int) { one.at = one.at + UsageMeter::kGapMax; }}};
  for (const auto& [name, sign] : signs) {
    for (int length = 60; length < 170; ++length)
      ASSERT_FALSE(start_after(length, sign).idle) << name;
  }
}

TEST(StartActivity, ItKeepsTheTimeThatACompilerHasEarned) {
  const auto compiles = [](auto& one, int at) {
    one.cpu += kBusy;
    one.faulted_bytes = at == 10 ? 100 * kMiB : 0;
    one.anonymous_bytes += one.faulted_bytes;
  };
  EXPECT_EQ(start_after(300, compiles).spun, Duration{0});
  EXPECT_EQ(start_after(310, compiles).spun, minutes(5));
}

TEST(StartActivity, ItSpinsFromWhenItLastLoaded) {
  const auto loads_then_logs = [](auto& one, int at) {
    one.cpu += kBusy;
    one.io = one.disk_writes += 200;
    one.loaded_bytes = at <= 100 ? kMiB : 0;
  };
  EXPECT_EQ(start_after(150, loads_then_logs),
            (StartReport{.sight = Sight::Engine, .advances = true}));
  EXPECT_EQ(start_after(285, loads_then_logs),
            (StartReport{.sight = Sight::Engine, .spun = minutes(3)}));
  EXPECT_EQ(start_after(285, [](auto& one, int) { one.io.reset(); }).spun, Duration{0});
}

constexpr StartLimits kUsualLimits{
    .idle = minutes(1), .idle_age = minutes(5), .stall = seconds(90), .shared_gpu = minutes(3)};

/// The second in which the host first reports that the start is hung; 0: not within 400 s.
int start_hangs_after(const Each& each, const StartLimits& limits = kUsualLimits) {
  Engine engine;
  engine.rule.watch({.hangs = {.start = limits}});
  engine.now.anonymous_bytes = 60 * kMiB;
  engine.run(1, kBusy, [](auto& one, int) { one.served_at = one.at; });
  ++engine.life;
  engine.now = {
      .at = engine.now.at, .has_details = true, .io = 0, .gpu = GpuUse::NoGpu, .may_start = true};
  for (int second = 0; second < 400; ++second) {
    each(engine.now, second);
    engine.run(1, Duration{0});
    const std::optional<StartStall>& stall = engine.sample.host.start.stall;
    if (stall && stall->left == Duration{0}) return second;
  }
  return 0;
}

void spins_in_start(ProcessSample& one, int /*second*/) { one.cpu += kBusy; }

TEST(StartActivity, ItIsHungAtTheFirstOfItsLimits) {
  const auto rests = [](auto&, int) {};
  EXPECT_EQ(start_hangs_after(spins_in_start), 90);
  EXPECT_EQ(start_hangs_after(rests), 90);
  EXPECT_EQ(start_hangs_after(rests, {.idle = minutes(1)}), 60);
  EXPECT_EQ(start_hangs_after(rests, {.idle = minutes(1), .idle_age = minutes(5)}), 300);
  EXPECT_EQ(start_hangs_after(spins_in_start, {.idle = minutes(1)}), 0);
  EXPECT_EQ(start_hangs_after(rests, {}), 0);
  EXPECT_EQ(start_after(65, spins_in_start, kUsualLimits),
            (StartReport{.sight = Sight::Engine, .stall = StartStall{seconds(90), seconds(30)}}));
}

TEST(StartActivity, ItsUsualMemoryEarnsNoTimeInItsFirstSeconds) {
  const auto after_burst = [](int second, std::uint64_t mebibytes) {
    return start_hangs_after([=](auto& one, int at) {
      one.cpu += kBusy;
      one.faulted_bytes = at == second ? mebibytes * kMiB : 0;
      one.anonymous_bytes += one.faulted_bytes;
    });
  };
  EXPECT_EQ(after_burst(2, 60), 2 + 90);
  EXPECT_EQ(after_burst(2, 80), 2 + 240);
  EXPECT_EQ(after_burst(20, 60), 20 + 180);
}

TEST(StartActivity, AWaitForANeighbourDoesNotCount) {
  const auto beside_gpu_neighbour = [](auto& one, int at) {
    one.cpu += kBusy;
    one.gpu = GpuUse::Busy;
    one.gpu_neighbour = at < 30;
  };
  EXPECT_EQ(start_hangs_after(beside_gpu_neighbour), 180);
  const auto on_busy_cpus = [](auto& one, int) {
    one.cpu += kBusy;
    one.core_wait = 0.5;
  };
  EXPECT_EQ(start_hangs_after(on_busy_cpus), 180);
  StartLimits waits = kUsualLimits;
  waits.waits = true;
  EXPECT_EQ(start_hangs_after([](auto&, int) {}, waits), 0);
}

TEST(StartActivity, ItReportsHowLongAGoodStartWasSeenToLoad) {
  const auto loads_then_serves = [](auto& one, int at) {
    one.cpu += kBusy;
    one.loaded_bytes = at <= 30 || at > 70 ? kMiB : 0;
    one.port_open = at >= 60;
    if (at == 62) one.served_at = one.at;
  };
  EXPECT_EQ(start_after(100, loads_then_serves, kUsualLimits).loaded, seconds(31));
}

}  // namespace fettle::core::activity_test
