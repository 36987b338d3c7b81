#include "core/detect/gpu_load.h"

#include <algorithm>

namespace fettle::core {
namespace {

/// One GPU, as one node sees it.
class GpuAttribution {
 public:
  GpuAttribution(const KnownGpu& gpu, const std::vector<std::int32_t>& pids, Duration now)
      : gpu_(gpu), pids_(pids), now_(now), listed_(has_any_of(gpu, pids)) {
    for (const GpuProcess& process : gpu.last.processes.value_or(std::vector<GpuProcess>{})) {
      const bool own = std::ranges::count(pids, process.pid) > 0;
      if (process.kind == Kind::MpsServer) {
        by_mps_ = true;  // it works only for its clients, and the node may be one
      } else if (!own) {
        others_.push_back(process);
      }
      if (own && process.kind == Kind::MpsClient) by_mps_ = true;
    }
  }

  /// Of a GPU that the node uses, or may use.
  [[nodiscard]] GpuUse use() const {
    const Shares recent = peak(kBusyFor);
    if (recent.own > 0) return GpuUse::Busy;
    if (!gpu_.last.utilization) return GpuUse::Unknown;
    if (recent.total == 0) return GpuUse::Idle;
    const Shares sampled = peak(kSampleGapMax);
    if (sampled.own > 0) return GpuUse::Busy;
    if (!listed_ || !gpu_.last.processes || by_mps_ || sampled.unlisted > 0) {
      return GpuUse::Unattributed;
    }
    if (sampled.others > 0 && recent.total <= sampled.others + kRoundingPercent)
      return GpuUse::Idle;
    const bool beyond_desktop = recent.total >= sampled.others + kGpuComputesFromPercent;
    return others_.empty() || (beyond_desktop && possible_workers() == 0) ? GpuUse::Busy
                                                                          : GpuUse::Unattributed;
  }

  [[nodiscard]] bool is_contended() const {
    const bool never_rests =
        !gpu_.rested_at || now_ - *gpu_.rested_at > GpuInventory::kLoadsKeptFor;
    if (!listed_) return never_rests && possible_workers() > 1;  // one of them is the node
    const auto others = [this](const GpuLoad& load) { return shares_of(load).others; };
    const auto unexplained = [this](const GpuLoad& load) {
      const Shares shares = shares_of(load);
      return shares.total - std::min(shares.total, shares.own + shares.others);
    };
    return is_work(others) || (never_rests && is_work(unexplained) && possible_workers() > 0);
  }

  /// `disguised`: the node may be listed under PIDs of another namespace.
  [[nodiscard]] bool is_shared(bool disguised) const {
    std::uint64_t bytes = 0;
    for (const GpuProcess& other : others_) {
      if (disguised && !other.visible) continue;
      const bool may_be_large = other.kind != Kind::Graphics;
      bytes +=
          other.bytes.value_or(may_be_large ? gpu_.last.memory_used.value_or(desktop_bytes()) : 0);
    }
    return bytes > 0 && bytes >= desktop_bytes();
  }

  [[nodiscard]] std::optional<std::uint64_t> memory_of_others() const {
    if (!listed_ || !gpu_.last.processes) return std::nullopt;
    std::uint64_t bytes = 0;
    for (const GpuProcess& other : others_) {
      if (!other.bytes) return std::nullopt;
      bytes += *other.bytes;
    }
    return bytes;
  }

 private:
  using Kind = GpuProcess::Kind;

  /// Two readings: whoever asks every second misses no work.
  static constexpr Duration kBusyFor = std::chrono::seconds(2);
  /// The driver samples processes, so one that works can be absent from several readings.
  static constexpr Duration kSampleGapMax = std::chrono::seconds(5);
  /// A GPU's load and that of its processes are not measured over the same time.
  static constexpr std::uint32_t kRoundingPercent = 5;

  /// In percent.
  struct Shares {
    std::uint32_t total = 0;
    std::uint32_t own = 0;
    std::uint32_t others = 0;
    std::uint32_t unlisted = 0;  // a sample may have the host's PID even where the list does not
  };

  [[nodiscard]] Shares shares_of(const GpuLoad& load) const {
    Shares shares{.total = load.total};
    for (const auto& [pid, percent] : load.by_process) {
      if (std::ranges::count(pids_, pid) > 0) {
        shares.own += percent;
      } else if (std::ranges::count(others_, pid, &GpuProcess::pid) > 0) {
        shares.others += percent;
      } else {
        shares.unlisted += percent;
      }
    }
    return shares;
  }

  /// The newest reading always counts, since the next one may be late.
  [[nodiscard]] Shares peak(Duration within) const {
    Shares most;
    for (const GpuLoad& load : gpu_.loads) {
      if (now_ - load.at > within && &load != &gpu_.loads.back()) continue;
      const Shares one = shares_of(load);
      most = {std::max(most.total, one.total), std::max(most.own, one.own),
              std::max(most.others, one.others), std::max(most.unlisted, one.unlisted)};
    }
    return most;
  }

  /// Whether the mean of a share is more than a desktop takes.
  template <typename Percent>
  [[nodiscard]] bool is_work(Percent percent) const {
    std::size_t sum = 0;
    for (const GpuLoad& load : gpu_.loads) sum += percent(load);
    return sum > 0 && sum >= kGpuComputesFromPercent * gpu_.loads.size();
  }

  /// A desktop takes less memory than this. A GPU that uses the host's memory reports no total.
  [[nodiscard]] std::uint64_t desktop_bytes() const {
    constexpr std::uint64_t kPart = 5;
    constexpr std::uint64_t kWithoutTotal = std::uint64_t{4} << 30U;
    return gpu_.last.memory_total ? *gpu_.last.memory_total / kPart : kWithoutTotal;
  }

  /// The other processes, except for those of a desktop. An engine on Vulkan counts as graphics.
  [[nodiscard]] std::ptrdiff_t possible_workers() const {
    return std::ranges::count_if(others_, [this](const GpuProcess& other) {
      const auto share = [&](const GpuLoad& load) {
        return load.by_process.contains(other.pid) ? load.by_process.at(other.pid) : 0;
      };
      return other.kind != Kind::Graphics || other.bytes >= desktop_bytes() || is_work(share);
    });
  }

  const KnownGpu& gpu_;
  const std::vector<std::int32_t>& pids_;
  Duration now_;
  bool listed_;
  bool by_mps_ = false;
  std::vector<GpuProcess> others_;
};

bool is_on_some_gpu(const GpuInventory& inventory, const std::vector<std::int32_t>& pids) {
  return std::ranges::any_of(inventory.gpus(),
                             [&](const KnownGpu& gpu) { return has_any_of(gpu, pids); });
}

}  // namespace

GpuUse gpu_use_of(const GpuInventory& inventory, const std::vector<std::int32_t>& pids,
                  bool holds_device, Duration now) {
  const bool listed = is_on_some_gpu(inventory, pids);
  GpuUseSum sum;
  if (!inventory.is_complete()) sum.add_unused(GpuUse::Unknown);
  for (const KnownGpu& gpu : inventory.gpus()) {
    if (!gpu.index || is_lost(gpu)) continue;
    const bool may_use = listed ? has_any_of(gpu, pids) || !gpu.last.processes : holds_device;
    if (may_use) {
      sum.add(is_fresh(gpu, now) ? GpuAttribution(gpu, pids, now).use() : GpuUse::Unknown);
    } else if (!is_fresh(gpu, now)) {
      sum.add_unused(GpuUse::Unknown);
    }
  }
  return sum.total() == GpuUse::NoGpu && holds_device ? GpuUse::Unknown : sum.total();
}

GpuRivals gpu_rivals_of(const GpuInventory& inventory, const std::vector<std::int32_t>& pids,
                        bool holds_device, Duration now) {
  const bool listed = is_on_some_gpu(inventory, pids);
  GpuRivals rivals;
  for (const KnownGpu& gpu : inventory.gpus()) {
    if (listed && !has_any_of(gpu, pids)) continue;
    const GpuAttribution attribution(gpu, pids, now);
    if (gpu.last.hot) rivals.hot = true;
    if (attribution.is_shared(holds_device && !listed)) rivals.shared = true;
    if ((listed || holds_device) && attribution.is_contended()) rivals.contended = true;
  }
  return rivals;
}

std::optional<std::uint64_t> gpu_memory_of_others(const KnownGpu& gpu,
                                                  const std::vector<std::int32_t>& pids) {
  return GpuAttribution(gpu, pids, {}).memory_of_others();
}

}  // namespace fettle::core
