// Who holds the memory that a node on this host lacks.
#pragma once

#include <string>
#include <vector>

#include "io/host/unit_processes.h"
#include "probes/host/gpus.h"

namespace fettle::daemon {

struct MemoryUse {
  std::vector<probes::GpuHolder> gpu_holders;  // of the node's GPUs
  std::vector<io::UnitProcess> own;
  std::uint64_t own_bytes = 0;  // of the host's memory, when that was last read
  std::uint64_t limit = 0;      // 0: none is known
};

/// core::Diagnosis::holder for a cause of this kind. It reads /proc, so never call it on a loop.
std::string memory_holder(const std::string& kind, const MemoryUse& use);

}  // namespace fettle::daemon
