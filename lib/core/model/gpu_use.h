// GpuUse: whether some processes use GPU time.
#pragma once

#include <cstdint>
#include <initializer_list>

namespace fettle::core {

enum class GpuUse : std::uint8_t {
  NoGpu,         // no GPU lists them, and they have none open
  Busy,          // they have worked on a GPU in the last seconds
  Idle,          // they have not, whatever other programs do
  Unknown,       // the load cannot be read: NVML hangs or is released, or MIG is on
  Unattributed,  // a GPU that they use, or may use, has a load whose owner is unknown
};

/// A desktop's load stays below this.
inline constexpr std::uint32_t kGpuComputesFromPercent = 20;

/// The use of two GPUs, or of two groups of processes, together.
constexpr GpuUse combined(GpuUse one, GpuUse other) {
  using enum GpuUse;
  for (const GpuUse use : {Busy, Unattributed, Unknown, Idle}) {
    if (one == use || other == use) return use;
  }
  return NoGpu;
}

}  // namespace fettle::core
