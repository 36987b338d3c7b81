// When the end of a main process takes its node down, and when idle processes prove a hang.
#include <gtest/gtest.h>

#include "core/detect/idle_processes.h"
#include "core/detect/preparation.h"
#include "core/detect/process_exit.h"

namespace fettle::core::process_rules_test {

using std::chrono::milliseconds;
using std::chrono::seconds;
using Kind = ExitCause::Kind;
using Gpu = ProcessSample::Gpu;

Time at(int second) { return Time{} + seconds(second); }

TEST(ProcessExit, ACrashCountsAtOnceAndItsCauseOnlyImproves) {
  ProcessExit exit;
  exit.update(EndedProcess{7, false, {Kind::Signal, 9}}, /*served=*/false);
  EXPECT_EQ(exit.fault(), "its process was killed by signal 9 (SIGKILL)");
  EXPECT_FALSE(exit.asks_for_port()) << "its own socket is still open";
  exit.update(EndedProcess{7, true, {Kind::OutOfMemory}}, false);
  exit.update(EndedProcess{7, true, {Kind::Code, 1}}, false);
  for (int second = 0; second < 100; ++second) exit.port_tried(at(second), false);
  EXPECT_EQ(exit.fault(), "its process was killed for lack of memory");
  exit.update(std::nullopt, false);
  EXPECT_EQ(exit.fault(), "");
  exit.update(EndedProcess{8, true, {Kind::Code, 1}}, false);
  EXPECT_EQ(exit.fault(), "its process exited with code 1");
}

TEST(ProcessExit, ItEndsWhenSomethingElseKeepsServingThePort) {
  ProcessExit exit;
  const EndedProcess killed{7, true, {Kind::Signal, 40}};
  exit.update(killed, true);
  exit.port_tried(at(0), true);  // the runtime's proxy
  exit.port_tried(at(1), false);
  exit.port_tried(at(2), true);
  exit.port_tried(at(3), true);
  EXPECT_EQ(exit.fault(), "its process was killed by signal 40");
  exit.port_tried(at(4), true);
  exit.update(killed, true);
  exit.port_tried(at(5), false);
  EXPECT_EQ(exit.fault(), "");
  EXPECT_FALSE(exit.asks_for_port());
  exit.update(EndedProcess{7, true, killed.cause, /*failed_worker=*/true}, true);
  EXPECT_EQ(exit.fault(), "its process was killed by signal 40");
}

TEST(ProcessExit, ACleanExitCountsOnlyIfThePortWasOpenAndIsClosed) {
  const auto after = [](bool served, bool gone, bool accepts) {
    ProcessExit exit;
    exit.update(EndedProcess{7, gone, {Kind::Code, 0}}, served);
    exit.port_tried(at(0), accepts);
    return exit.fault();
  };
  EXPECT_EQ(after(true, true, false), "its process exited with code 0");
  EXPECT_EQ(after(true, false, true), "its process exited with code 0") << "it frees its memory";
  EXPECT_EQ(after(true, true, true), "") << "a successor has the socket";
  EXPECT_EQ(after(false, true, false), "") << "a wrapper, whose server still loads";
}

TEST(ProcessExit, AWrappersCrashCountsOnlyIfThePortCloses) {
  ProcessExit exit;
  for (const bool gone : {false, true}) {
    exit.update(
        EndedProcess{.pid = 7, .gone = gone, .cause = {Kind::Code, 125}, .is_server = false}, true);
    exit.port_tried(at(0), true);
    EXPECT_EQ(exit.fault(), "");
  }
  exit.port_tried(at(1), false);
  EXPECT_EQ(exit.fault(), "its process exited with code 125");
}

/// An engine that has served, and is sampled once a second.
struct Engine {
  explicit Engine(Duration cpu_at_first = milliseconds(900)) {
    now.requests_run = true;
    run(3, cpu_at_first);
    now.requests_run = false;
  }

  /// After how many seconds is_hung() first changed; 0: it did not.
  int run(int length, Duration cpu = milliseconds(1)) {
    const bool before = rule.is_hung();
    int changed = 0;
    for (int second = 1; second <= length; ++second) {
      now.at = now.at + seconds(1);
      now.cpu += cpu;
      if (rule.take(now)) ++canaries;
      if (changed == 0 && rule.is_hung() != before) changed = second;
    }
    return changed;
  }

  IdleProcesses rule;
  ProcessSample now{.at = at(1000), .gpu = Gpu::IdleOrNone, .port_open = true};
  int canaries = 0;
};

TEST(IdleProcesses, TwentySecondsOfIdlenessWithWorkProveAHang) {
  Engine engine;
  EXPECT_DOUBLE_EQ(engine.rule.cores(), 0.9);
  engine.now.canary_waits = true;
  EXPECT_EQ(engine.run(60), 20);
  EXPECT_EQ(engine.rule.idle_for(), seconds(60));
  EXPECT_EQ(engine.run(60, milliseconds(8)), 0) << "more probes do not end it";
  EXPECT_EQ(engine.run(5, milliseconds(900)), 1);
}

TEST(IdleProcesses, ARestBeforeTheWorkDoesNotMakeASlowEngineIdle) {
  for (const int cpu_ms : {4, 10}) {
    Engine engine;
    engine.run(60, Duration{0});
    engine.now.canary_waits = true;
    EXPECT_EQ(engine.run(60, milliseconds(cpu_ms)), cpu_ms == 4 ? 11 : 0);
  }
}

TEST(IdleProcesses, ANewProcessOfAUnitThatHasComputedNeedNotShowThatAgain) {
  Engine engine;
  engine.rule.begin_anew();
  engine.now.canary_waits = true;
  engine.now.port_open = false;
  EXPECT_EQ(engine.run(60), 0) << "it starts";
  engine.now.port_open = true;
  EXPECT_EQ(engine.run(60), 1);
}

TEST(IdleProcesses, OnlyAFrontProcessThatServesProbesIsNotBusy) {
  const auto hangs = [](bool by_front, bool runnable) {
    Engine engine;
    engine.now.canary_waits = true;
    engine.now.runnable = runnable;
    for (int second = 0; second < 60; ++second) {
      if (by_front) engine.now.front_cpu += milliseconds(30);
      engine.run(1, milliseconds(30));
    }
    return engine.rule.is_hung();
  };
  EXPECT_TRUE(hangs(true, false));
  EXPECT_FALSE(hangs(false, false)) << "a slow engine";
  EXPECT_FALSE(hangs(true, true)) << "it waits for a core";
}

TEST(Preparation, ACompilerOrReadingFromDiskExplainsWaitingForAWhile) {
  Preparation preparation;
  ProcessSample now{.at = at(1000)};
  const auto after = [&](int length, bool waits, std::uint64_t reads = 0) {
    for (int second = 0; second < length; ++second) {
      now.at = now.at + seconds(1);
      now.disk_reads += reads;
      preparation.take(now, waits);
    }
    return preparation.explains_waiting();
  };
  EXPECT_FALSE(after(5, false, 100 << 20)) << "nothing waits";
  EXPECT_FALSE(after(60, true, 4096));
  EXPECT_TRUE(after(1, true, 100 << 20));
  EXPECT_FALSE(after(30, true));
  now.compiles = true;
  EXPECT_TRUE(after(14 * 60, true));
  EXPECT_FALSE(after(2 * 60, true)) << "the compiler hangs";
}

TEST(IdleProcesses, TheWorkMustLastTenSecondsWithoutABreak) {
  Engine engine;
  EXPECT_EQ(engine.run(100), 0);
  EXPECT_FALSE(engine.rule.needs_details());
  for (int round = 0; round < 3; ++round) {
    engine.now.requests_wait = true;
    EXPECT_EQ(engine.run(9), 0);
    EXPECT_TRUE(engine.rule.needs_details());
    engine.now.requests_wait = false;
    EXPECT_EQ(engine.run(1), 0);
  }
  engine.now.requests_wait = true;
  EXPECT_EQ(engine.run(20), 11);
  engine.now.requests_wait = false;
  EXPECT_EQ(engine.run(60), 30);
}

TEST(IdleProcesses, AnyUseOrAnyDoubtIsNoProof) {
  using Change = void (*)(ProcessSample&);
  const std::vector<Change> changes{[](ProcessSample& s) { s.cpu += milliseconds(9); },
                                    [](ProcessSample& s) { s.cpu -= milliseconds(9); },
                                    [](ProcessSample& s) { s.gpu = Gpu::Busy; },
                                    [](ProcessSample& s) { s.gpu = Gpu::Unknown; },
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

TEST(IdleProcesses, AWrapperProvesNothingUnlessAProcessIsStopped) {
  Engine wrapper(milliseconds(0));
  wrapper.now.port_open = false;
  wrapper.run(1);
  wrapper.run(5, milliseconds(900));  // busy only while it starts
  wrapper.now.port_open = wrapper.now.canary_waits = true;
  wrapper.run(1, milliseconds(900));
  EXPECT_EQ(wrapper.run(300), 0);
  wrapper.now.stopped = true;
  EXPECT_EQ(wrapper.run(5), 1);
}

TEST(IdleProcesses, AKnownEngineNeedNotHaveBeenSeenBusy) {
  for (const bool is_engine : {false, true}) {
    Engine small(milliseconds(20));
    small.now.is_engine = is_engine;
    small.run(60, milliseconds(20));
    small.now.canary_waits = true;
    small.run(25, milliseconds(7));  // twice what llama.cpp takes for the probes
    EXPECT_EQ(small.rule.is_hung(), is_engine);
    EXPECT_EQ(small.rule.waited(), seconds(24));
  }
}

TEST(IdleProcesses, AStartUpBehindAnOpenPortDoesNotShowThatTheyCompute) {
  Engine proxy(milliseconds(900));
  proxy.rule = {};
  proxy.run(10, milliseconds(900));
  proxy.now.canary_waits = true;
  EXPECT_EQ(proxy.run(300), 0);
  proxy.run(2, milliseconds(900));
  EXPECT_EQ(proxy.run(60), 20);
}

TEST(IdleProcesses, ACanaryTestsWhetherARunningRequestOnlyWaitsForItsClient) {
  Engine engine;
  engine.now.requests_run = engine.now.requests_wait = engine.now.work_reported = true;
  EXPECT_EQ(engine.run(6), 0);
  EXPECT_EQ(engine.canaries, 1);
  engine.now.canary_responded = engine.now.at;
  EXPECT_EQ(engine.run(300), 0);
  EXPECT_EQ(engine.canaries, 11);
}

TEST(IdleProcesses, AReportFromBeforeTheIdlenessMayBeAboutAResponseThatIsOver) {
  Engine old;
  old.now.work_reported = true;
  old.run(60, milliseconds(900));
  EXPECT_EQ(old.run(200), 100);

  Engine fresh;
  fresh.run(5);
  fresh.now.work_reported = true;
  EXPECT_EQ(fresh.run(60), 15);
}

}  // namespace fettle::core::process_rules_test
