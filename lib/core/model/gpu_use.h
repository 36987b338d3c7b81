// GpuUse: whether some processes use GPU time.
#pragma once

#include <cstdint>

namespace fettle::core {

enum class GpuUse : std::uint8_t {
  NoGpu,    // the host has none, or none of the processes is on one
  Busy,     // one of their GPUs has worked in the last seconds, for whichever process
  Idle,     // none of their GPUs has
  Unknown,  // the driver does not say: NVML hangs or is released, or MIG is on
};

}  // namespace fettle::core
