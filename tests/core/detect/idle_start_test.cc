#include "core/detect/idle_start.h"

#include <gtest/gtest.h>

#include <functional>
#include <map>
#include <string>

namespace fettle::core::idle_start_test {

using std::chrono::milliseconds;
using Change = std::function<void(ProcessSample&, int)>;

/// After how many seconds the start is idle; 0: not within 20 minutes.
int idle_after(const Change& change) {
  IdleStart start;
  ProcessSample sample{.at = Time{} + std::chrono::hours(1), .io = 0};
  for (int second = 0; second < 1200; ++second) {
    sample.at = sample.at + std::chrono::seconds(1);
    change(sample, second);
    start.take(sample);
    if (start.is_idle()) return second;
  }
  return 0;
}

TEST(IdleStart, ItTakesAMinuteFromTheLastWork) {
  EXPECT_EQ(idle_after([](auto&, int) {}), 60);
  EXPECT_EQ(idle_after([](auto& one, int at) { one.io = std::min(at, 100); }), 160);
}

TEST(IdleStart, TimersAndResponsesToProbesAreNoWork) {
  EXPECT_EQ(idle_after([](auto& one, int) { one.cpu += milliseconds(1); }), 60);
  const auto responds = [](auto& one, int) {
    one.port_open = true;
    one.cpu += milliseconds(4);
  };
  EXPECT_EQ(idle_after(responds), 60);
}

TEST(IdleStart, AnyOneSignOfWorkIsEnough) {
  const std::map<std::string, Change> signs{
      {"a little CPU", [](auto& one, int) { one.cpu += milliseconds(2); }},
      {"a log line now and then", [](auto& one, int at) { one.io = at / 55; }},
      {"page faults", [](auto& one, int at) { one.disk_reads += at % 55 == 0 ? 1 : 0; }},
      {"a wait for a disk", [](auto& one, int) { one.waits_for_disk = true; }},
      {"a wait for a core", [](auto& one, int) { one.runnable = true; }},
      {"the GPU", [](auto& one, int) { one.gpu = ProcessSample::Gpu::Busy; }},
      {"nothing can be read", [](auto& one, int) { one.io.reset(); }},
      {"readings are late", [](auto& one, int) { one.at = one.at + IdleProcesses::kGapMax; }}};
  for (const auto& [name, sign] : signs) EXPECT_EQ(idle_after(sign), 0) << name;
}

}  // namespace fettle::core::idle_start_test
