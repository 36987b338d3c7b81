// GpuUse: whether some processes use GPU time.
#pragma once

#include <cstdint>
#include <initializer_list>

namespace fettle::core {

enum class GpuUse : std::uint8_t {
  NoGpu,         // no GPU lists them, and they have none open
  Busy,          // they have worked on each of their GPUs in the last seconds
  PartlyBusy,    // only on some, as when one rank compiles and the others spin in a collective
  Idle,          // on none, whatever other programs do
  Unknown,       // the load cannot be read: NVML hangs or is released, or MIG is on
  Unattributed,  // a GPU that they use, or may use, has a load whose owner is unknown
};

/// A desktop's load stays below this.
inline constexpr std::uint32_t kGpuComputesFromPercent = 20;

/// A load is known to be theirs.
constexpr bool is_own_load(GpuUse use) { return use == GpuUse::Busy || use == GpuUse::PartlyBusy; }

/// The use of several GPUs, or of several groups of processes, together.
class GpuUseSum {
 public:
  /// Of a GPU on which they compute.
  constexpr void add(GpuUse use) {
    add_unused(use);
    if (use != GpuUse::Busy && use != GpuUse::NoGpu) all_work_ = false;
  }

  /// Of a device on which they are not known to compute. It need not work for the sum to be Busy.
  constexpr void add_unused(GpuUse use) {
    using enum GpuUse;
    for (const GpuUse first : {PartlyBusy, Busy, Unattributed, Unknown, Idle}) {
      if (sum_ != first && use != first) continue;
      sum_ = first;
      return;
    }
  }

  [[nodiscard]] constexpr GpuUse total() const {
    return sum_ == GpuUse::Busy && !all_work_ ? GpuUse::PartlyBusy : sum_;
  }

 private:
  GpuUse sum_ = GpuUse::NoGpu;
  bool all_work_ = true;
};

}  // namespace fettle::core
