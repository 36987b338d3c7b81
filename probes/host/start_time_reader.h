// StartTimeReader: one reading of how long the start of a part's main process took
// (core::StartTime). Happy path: its journal or its container's log has a sign → `done`. Failures:
// no log, no right to read it, no sign; then nothing follows. Work loop only.
#pragma once

#include <functional>
#include <optional>
#include <string>

#include "core/detect/activity/start_time.h"
#include "io/clients/container_api.h"
#include "io/loop/blocking_call.h"

namespace fettle::probes {

class HostContext;
class PartProcesses;

class StartTimeReader {
 public:
  using Done = std::function<void(core::Duration took, bool loads_on_demand)>;

  /// `done` is never called from within, or after the destructor. `part` need not outlive the call.
  StartTimeReader(HostContext& host, const PartProcesses& part, Done done);

 private:
  /// It fills the signs in on another thread, and may move the beginning back.
  using ReadLog = std::function<void(core::StartTime&, core::WallTime& began)>;

  void read_container(const io::Container& container);
  void judge(ReadLog read_log);

  Done done_;
  pid_t pid_ = 0;
  core::WallTime began_;
  core::StartTime signs_;
  std::optional<io::ContainerApi> container_;
  io::BlockingCall reading_;
};

}  // namespace fettle::probes
