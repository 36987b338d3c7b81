// IdleStart: whether the processes of a start that has not served yet have shown no work for
// kIdleStartFor. It reads the same samples as IdleProcesses. Whatever cannot be read counts as
// work. One object follows one start; health/starts.h decides whether that hangs. Pure.
#pragma once

#include "core/detect/idle_processes.h"

namespace fettle::core {

class IdleStart {
 public:
  /// The CPU time within IdleProcesses::kIdleFor that still is idle while the port is closed. It
  /// covers threads that wake on a timer. An open port adds the cost of responding to probes.
  static constexpr Duration kClosedPortCpu = std::chrono::milliseconds(30);

  /// Samples come about once a second.
  void take(const ProcessSample& sample);
  [[nodiscard]] bool is_idle() const;

 private:
  [[nodiscard]] bool shows_work(const ProcessSample& sample) const;

  ProcessSample last_;
  ProcessSample window_;  // CPU time counts from this sample on
  Time worked_at_;
  int runnable_ = 0;  // samples in a row
};

}  // namespace fettle::core
