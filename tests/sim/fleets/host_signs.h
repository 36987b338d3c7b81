// HostSigns: what a node's host can read of its processes. The checks never use them.
#pragma once

#include <cstdint>

#include "core/model/gpu_use.h"
#include "core/model/time.h"

namespace fettle::sim::fleets {

/// The totals never fall, also across a restart.
struct HostSigns {
  core::Duration cpu{0};               // total
  core::Duration core_wait{0};         // total time in which its threads waited for a CPU
  std::uint64_t anonymous_bytes = 0;   // now; each waiting client adds a little
  std::uint64_t clients = 0;           // that have a request there now
  std::uint64_t disk_bytes = 0;        // total read from disk
  std::uint64_t io_bytes = 0;          // total of downloads and periodic log lines
  std::uint64_t downloaded_bytes = 0;  // of those
  core::GpuUse gpu = core::GpuUse::NoGpu;
  bool gpu_neighbour = false;  // another program computes on its GPU
};

}  // namespace fettle::sim::fleets
