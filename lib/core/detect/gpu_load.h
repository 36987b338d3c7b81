// Whose load and memory are on a host's NVIDIA GPUs: a node's, or other programs'. Pure.
//
// `pids` are the node's processes. `holds_device`: one of them has a device of the driver open.
// NVML may list such a node under the host's PIDs, or not at all, so it may then be on any GPU.
#pragma once

#include <cstdint>
#include <optional>
#include <vector>

#include "core/detect/gpu_inventory.h"

namespace fettle::core {

GpuUse gpu_use_of(const GpuInventory& inventory, const std::vector<std::int32_t>& pids,
                  bool holds_device, Duration now);

GpuRivals gpu_rivals_of(const GpuInventory& inventory, const std::vector<std::int32_t>& pids,
                        bool holds_device, Duration now);

/// The bytes of the listed processes that are not the node's. Nothing if the GPU does not list the
/// node, or does not give the memory of one of the others.
std::optional<std::uint64_t> gpu_memory_of_others(const KnownGpu& gpu,
                                                  const std::vector<std::int32_t>& pids);

}  // namespace fettle::core
