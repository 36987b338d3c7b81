// The accelerators that a node's processes have open, and their load on those that the kernel's DRM
// drives, such as AMD's and Intel's GPUs. Reading can block, so never do it on a loop.
#pragma once

#include <sys/types.h>

#include <memory>
#include <string>
#include <vector>

#include "core/model/gpu_use.h"
#include "core/model/time.h"

namespace fettle::io {

struct OpenDevices {
  bool nvidia = false;  // a device of NVIDIA's driver is open
  /// One that may compute is open and its load cannot be read, or the open files cannot be read.
  bool other_device = false;
  /// Since the previous reading. Unknown: a device's counters were read for the first time.
  core::GpuUse drm = core::GpuUse::NoGpu;
  bool drm_in_use = false;     // they compute on one of those, and do not only have it open
  bool drm_neighbour = false;  // another program is known to compute on a DRM device that they use
};

/// Keeps the counters of the previous reading. Copies share them, so only one thread may read.
class DeviceReader {
 public:
  DeviceReader();
  /// `root` is the folder that holds proc/ and sys/.
  explicit DeviceReader(const std::string& root);

  /// A process that has ended is skipped.
  OpenDevices read(const std::vector<pid_t>& pids, core::Time at);

 private:
  class State;
  std::shared_ptr<State> state_;
};

}  // namespace fettle::io
