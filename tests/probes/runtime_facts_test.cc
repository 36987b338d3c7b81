// Who ended or started a process: what the runtimes say, through core::StopJudge. docker_events/
// has the events of dockerd 20.10.24 for Compose 5.5.1's commands, without health checks and most
// labels.
#include "probes/host/runtime_facts.h"

#include <gtest/gtest.h>

#include <fstream>
#include <vector>

namespace fettle::probes::runtime_facts_test {

using core::StopSign;
using enum core::StopSign;
using std::chrono::minutes;
using std::chrono::seconds;
using Signs = std::vector<StopSign>;

constexpr core::Duration kStartPeriod = minutes(5);

core::Time time_of(core::WallTime at) { return core::Time{} + std::chrono::milliseconds(at.ms); }

/// What `docker inspect` showed after such an event.
void follow(io::Container& container, const io::ContainerEvent& event,
            const io::ContainerEvents& events) {
  if (event.action == "die") {
    const bool by_policy = events.stopped <= container.started;
    container.status = by_policy ? "restarting" : "exited";
    container.restarts += by_policy ? 1 : 0;
    container.finished = event.at;
  } else if (event.action == "start") {
    container.id = event.container.id;
    container.status = "running";
    container.started = event.at;
  }
}

/// The signs that a recording gives, at a container that has run for an hour.
Signs signs_of(const std::string& recording) {
  std::vector<io::ContainerEvent> recorded;
  std::ifstream file(FETTLE_SOURCE_DIR "/tests/probes/docker_events/" + recording + ".jsonl");
  for (std::string line; std::getline(file, line);) {
    const auto event = io::parse_container_event(line);
    if (event && event->action != "create") recorded.push_back(*event);
  }
  const core::WallTime began = recorded.at(0).at;
  io::Container container{.id = recorded[0].container.id,
                          .status = "running",
                          .started = {began.ms - 3'600'000},
                          .restart_policy = "unless-stopped"};
  io::ContainerEvents events;
  core::StopJudge judge(time_of(began), kStartPeriod);
  judge.heard(time_of(began), run_facts_of(container, events, began));
  Signs signs{judge.sign(time_of(began))};
  for (const io::ContainerEvent& event : recorded) {
    if (event.container.id == container.id) io::add_event(events, event);
    follow(container, event, events);
    judge.heard(time_of(event.at), event.action == "destroy"
                                       ? run_facts_of_removed(container, events)
                                       : run_facts_of(container, events, event.at));
    const StopSign sign = judge.sign(time_of(event.at));
    if (sign != signs.back()) signs.push_back(sign);
  }
  return signs;
}

TEST(StopSigns, ARestartThatShowsNoStopStillChangesTheSign) {
  const core::Time now = core::Time{} + minutes(1);
  core::StopJudge judge(now, kStartPeriod);
  judge.heard(now, {.is = core::RunFacts::Is::Running, .name = "unit", .start = "1"});
  EXPECT_EQ(judge.sign(now), Starting);
  judge.heard(now + seconds(16), {.is = core::RunFacts::Is::Running, .name = "unit", .start = "2"});
  EXPECT_EQ(judge.sign(now + seconds(16)), Awaited);
  EXPECT_EQ(judge.sign(now + seconds(20)), Starting);
}

TEST(StopSigns, AnOperatorsCommandsAtDockerAreNoCrash) {
  for (const char* command : {"stop", "kill", "remove", "down", "dockerd"}) {
    EXPECT_EQ(signs_of(command), (Signs{None, Stopped})) << command;
  }
  for (const char* command : {"restart", "recreate"}) {
    EXPECT_EQ(signs_of(command), (Signs{None, Stopped, Starting})) << command;
  }
}

TEST(StopSigns, AKillFromTheHostIsACrashAndASignalToReloadIsNothing) {
  EXPECT_EQ(signs_of("crash"), (Signs{None, ByItself}));
  EXPECT_EQ(signs_of("reload"), (Signs{None}));
}

/// A judge that has seen an old container run.
struct Watched {
  Watched() { inspects(); }
  StopSign inspects() {
    judge.heard(time_of(now), run_facts_of(container, events, now));
    return judge.sign(time_of(now));
  }
  StopSign after(seconds time) {
    now.ms += std::chrono::milliseconds(time).count();
    return judge.sign(time_of(now));
  }

  core::WallTime now{9'000'000};
  io::Container container{
      .id = "one", .status = "running", .started = {1'000}, .restart_policy = "no"};
  io::ContainerEvents events;
  core::StopJudge judge{time_of(now), kStartPeriod};
};

TEST(StopSigns, APauseEndsWithAStartThatLastsForTheStartPeriod) {
  Watched one;
  one.container.status = "paused";
  EXPECT_EQ(one.inspects(), Paused);
  one.container.status = "running";
  EXPECT_EQ(one.inspects(), Starting);
  EXPECT_EQ(one.after(minutes(4)), Starting);
  EXPECT_EQ(one.after(minutes(1)), None);
}

TEST(StopSigns, TheRemovalOfACrashedContainerIsNoStop) {
  Watched one;
  one.container.status = "exited";
  one.container.finished = one.events.died = one.now;
  EXPECT_EQ(one.inspects(), Pending);
  one.judge.heard(time_of(one.now), run_facts_of_removed(one.container, one.events));
  EXPECT_EQ(one.after(seconds(1)), ByItself);
}

TEST(StopSigns, AContainerThatOutlivesItsSignalIsNotStopped) {
  Watched one;
  one.events.signalled = one.events.stopped = one.now;
  EXPECT_EQ(one.inspects(), Stopped);
  one.after(minutes(2));
  EXPECT_EQ(one.inspects(), None);
}

TEST(StopSigns, AnExitWithoutAnOrderIsACrashWhateverItsCode) {
  Watched one;
  one.container.status = "exited";
  one.container.finished = one.events.died = one.now;
  EXPECT_EQ(one.inspects(), Pending);
  one.after(minutes(10));
  EXPECT_EQ(one.inspects(), ByItself);
}

TEST(StopSigns, AStartFromOutsideRightAfterACrashIsNoDeploy) {
  Watched one;
  one.container.status = "exited";
  one.container.finished = one.events.died = one.now;
  EXPECT_EQ(one.inspects(), Pending);
  one.after(seconds(1));
  one.container.status = "running";
  one.container.started = one.now;
  EXPECT_EQ(one.inspects(), ByItself);
}

TEST(StopSigns, AContainerThatTheRuntimesShutdownLeftStoppedIsAFault) {
  Watched one;
  one.container.status = "exited";
  one.container.finished = one.events.died = one.events.stopped = one.now;
  EXPECT_EQ(one.inspects(), Stopped);
  one.events.stopped = {};
  one.judge.ended_with_runtime(time_of(one.now));
  EXPECT_EQ(one.after(seconds(10)), RuntimeAway);
  EXPECT_EQ(one.inspects(), ByItself);
}

TEST(StopSigns, AStartThatFailsEndsAStop) {
  Watched one;
  one.container.status = "exited";
  one.container.finished = one.events.stopped = one.now;
  EXPECT_EQ(one.inspects(), Stopped);
  one.container.error = "could not select device driver";
  EXPECT_EQ(one.inspects(), ByItself);
}

TEST(StopSigns, ARuntimeThatIsAwayExplainsAMinute) {
  Watched one;
  one.judge.lost_runtime(time_of(one.now));
  EXPECT_EQ(one.after(seconds(59)), RuntimeAway);
  EXPECT_EQ(one.after(seconds(1)), None);

  core::StopJudge booting(core::Time{}, kStartPeriod);
  booting.lost_runtime(core::Time{});
  EXPECT_EQ(booting.sign(core::Time{} + seconds(59)), Awaited);
  EXPECT_EQ(booting.sign(core::Time{} + seconds(60)), None);
}

Signs signs_of_unit(const std::vector<core::UnitFacts>& states) {
  const core::Time now = core::Time{} + minutes(60);
  core::StopJudge judge(now, kStartPeriod);
  judge.heard(now,
              run_facts_of({.active = "active", .invocation = "1", .pid = 7, .age = minutes(9)}));
  Signs signs;
  for (const core::UnitFacts& state : states) {
    judge.heard(now, run_facts_of(state));
    signs.push_back(judge.sign(now));
  }
  return signs;
}

TEST(StopSigns, SystemdStopsWithAJobAndRestartsACrashWithoutOne) {
  EXPECT_EQ(signs_of_unit({{.active = "deactivating", .invocation = "1", .pid = 7, .job = true},
                           {.active = "inactive", .forgotten = true},
                           {.active = "activating", .invocation = "2", .job = true},
                           {.active = "active", .invocation = "2", .pid = 8},
                           {.active = "failed", .invocation = "2"}}),
            (Signs{Stopped, Stopped, Stopped, Starting, ByItself}));
  EXPECT_EQ(signs_of_unit({{.active = "deactivating", .invocation = "1"},
                           {.active = "activating", .invocation = "1"},
                           {.active = "active", .invocation = "2", .pid = 8, .restarts = 1}}),
            (Signs{Pending, ByItself, ByItself}));
}

}  // namespace fettle::probes::runtime_facts_test
