// When the end of a main process takes its node down.
#include <gtest/gtest.h>

#include "core/detect/process_exit.h"

namespace fettle::core::process_rules_test {

using std::chrono::seconds;
using Kind = ExitCause::Kind;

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

TEST(ProcessExit, AServerThatItsSupervisorHasReplacedHasCrashed) {
  ProcessExit exit;
  exit.update(EndedProcess{.pid = 7, .gone = true}, /*served=*/true);
  EXPECT_EQ(exit.fault(), "") << "it may have handed its socket on";
  exit.update(EndedProcess{.pid = 7, .gone = true, .is_replaced = true}, true);
  EXPECT_EQ(exit.fault(), "its process has ended");
  exit.update(EndedProcess{.pid = 8, .gone = true, .is_server = false, .is_replaced = true}, true);
  EXPECT_EQ(exit.fault(), "") << "a wrapper";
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

TEST(ProcessExit, AWorkersCleanExitCountsAlthoughThePortIsOpen) {
  ProcessExit exit;
  exit.update(EndedProcess{7, true, {Kind::Code, 0}, /*failed_worker=*/true}, true);
  for (const int second : {0, 5}) exit.port_tried(at(second), true);
  EXPECT_EQ(exit.fault(), "its process exited with code 0");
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

}  // namespace fettle::core::process_rules_test
