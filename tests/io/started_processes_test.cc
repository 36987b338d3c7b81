// Which new processes count as the engine that a restart command started.
#include "io/host/started_processes.h"

#include <gtest/gtest.h>

namespace fettle::io::started_processes_test {
namespace {

constexpr pid_t kOldParent = 7;

/// The command ends at 10.
core::Time at(int second) { return core::Time{} + std::chrono::seconds(second); }
bool counts(const NewProcesses& all) { return StartedProcesses(at(10)).take(all, at(60)); }

TEST(StartedProcesses, ALaterProcessCountsOnlyWithALinkToTheCommandOrTheNode) {
  EXPECT_FALSE(counts({{20, {.began = at(20), .cpu_ticks = 4000}}}));
  EXPECT_TRUE(counts({{20, {.began = at(20), .has_mark = true}}}));
  EXPECT_TRUE(counts({{20, {.began = at(20), .names_port = true}}}));
  EXPECT_TRUE(counts({{20, {.began = at(20), .is_supervised = true}}}));
}

TEST(StartedProcesses, AnIdleProcessThatBeganWithTheCommandCountsUnlessItIsOfALogin) {
  EXPECT_TRUE(counts({{20, {.parent = kOldParent, .began = at(12)}}}));
  EXPECT_FALSE(counts({{20, {.parent = kOldParent, .began = at(8), .is_login = true}},
                       {21, {.parent = 20, .began = at(9)}}}));
}

TEST(StartedProcesses, ACrashLoopDoesNotCount) {
  EXPECT_FALSE(counts({{20, {.began = at(58), .has_mark = true}}}));
}

TEST(StartedProcesses, AChildOutlivesItsParentButAReusedPidDoesNotCount) {
  StartedProcesses started(at(10));
  started.take({{20, {.began = at(9)}}, {21, {.parent = 20, .began = at(30)}}}, at(31));
  EXPECT_TRUE(started.take({{21, {.parent = 1, .began = at(30)}}}, at(40)));
  EXPECT_FALSE(started.take({{21, {.parent = kOldParent, .began = at(41)}}}, at(50)));
}

TEST(StartedProcesses, TheNextCommandOfAnOldShellCounts) {
  StartedProcesses started(at(10));
  started.take({{20, {.parent = kOldParent, .began = at(10)}}}, at(30));
  EXPECT_TRUE(started.take({{21, {.parent = kOldParent, .began = at(31)}}}, at(36)));
  started.take({}, at(40));
  EXPECT_FALSE(started.take({{22, {.parent = kOldParent, .began = at(41)}}}, at(50)));
}

TEST(StartedProcesses, ALargeProcessOfUnknownOriginCountsWhileItWorks) {
  StartedProcesses started(at(10));
  NewProcess large{.began = at(30), .memory_bytes = 1U << 30U};
  started.take({{20, large}}, at(35));
  EXPECT_FALSE(started.take({{20, large}}, at(40)));
  ++large.cpu_ticks;
  EXPECT_TRUE(started.take({{20, large}}, at(45)));
  large.waits_for_disk = true;
  EXPECT_TRUE(started.take({{20, large}}, at(50)));
}

}  // namespace
}  // namespace fettle::io::started_processes_test
