// The part of Node that is its host: its neighbours, and the signs of its processes.
#include <algorithm>
#include <cmath>

#include "tests/sim/fleets/node.h"

namespace fettle::sim::fleets {
namespace {

constexpr double kMebibyte = 1024 * 1024;
constexpr double kBareProcessBytes = 200 * kMebibyte, kClientBytes = kMebibyte / 16;
// In bytes a second.
constexpr double kLoadReads = 200 * kMebibyte, kLoadAllocates = 10 * kMebibyte;
constexpr double kDownloadReceives = 5 * kMebibyte, kSlowDiskReads = 4 * kMebibyte;

constexpr double kLogLineBytes = 250, kLogEverySeconds = 10;
constexpr Instant kPeakLasts = seconds(2);
/// A driver reports the load of this period.
constexpr Instant kGpuLoadPeriod = seconds(1);

}  // namespace

double Node::cpu_slowdown() const {
  const auto factor = [now = play_.clock.now()](const BusySpell& spell) {
    return now >= spell.from && now < spell.until ? spell.slowdown : 1;
  };
  const bool is_of_first = index_ == 0 || head_ != nullptr;
  return std::max(factor(scenario_.busy_host), is_of_first ? factor(scenario_.busy_first_node) : 1);
}

void Node::follow_busy_spells() {
  for (const BusySpell& spell : {scenario_.busy_host, scenario_.busy_first_node}) {
    for (const Instant edge : {spell.from, spell.until})
      play_.clock.at(edge, [this] { update_meters(); });
  }
}

/// A step keeps the speed with which it began. A slow start shows its work by the CPU alone.
void Node::update_meters() {
  const Instant now = play_.clock.now();
  const bool loads =
      reads_disk() || (start_works() && !downloads_ && scenario_.fault != Fault::SlowStart);
  const bool logs =
      has_process() && !is_frozen() && engine().fault_ != Fault::HungStart && has_met_;
  const double share = 1 / (in_round_ ? round_cpu_slowdown_ : cpu_slowdown());
  meters_.cpu.set_rate(now, busy_since_ ? share : 0);
  meters_.core_wait.set_rate(now, busy_since_ ? 1 - share : 0);
  const double reads = loads_slowly() ? kSlowDiskReads : kLoadReads;
  // The slow load maps its file, so its memory does not grow.
  meters_.loaded.set_rate(now, loads && !loads_slowly() ? kLoadAllocates : 0);
  meters_.disk.set_rate(now, loads ? reads : 0);
  meters_.downloaded.set_rate(now, downloads_ ? kDownloadReceives : 0);
  meters_.log_lines.set_rate(now, logs ? 1 / kLogEverySeconds : 0);
}

HostSigns Node::host_signs() const {
  const Instant now = play_.clock.now();
  const double memory = kBareProcessBytes + meters_.loaded.at(now) +
                        (worker_ ? 0 : engine().compiler_bytes()) +
                        (kClientBytes * static_cast<double>(running_.size() + waiting_.size()));
  const double logged = std::floor(meters_.log_lines.at(now)) * kLogLineBytes;
  return {.cpu = from_seconds(meters_.cpu.at(now)),
          .core_wait = from_seconds(meters_.core_wait.at(now)),
          .anonymous_bytes = has_process() ? static_cast<std::uint64_t>(memory) : 0,
          .clients = running_.size() + waiting_.size(),
          .disk_bytes = static_cast<std::uint64_t>(meters_.disk.at(now)),
          .io_bytes = static_cast<std::uint64_t>(meters_.downloaded.at(now) + logged),
          .downloaded_bytes = static_cast<std::uint64_t>(meters_.downloaded.at(now)),
          .gpu = gpu_use(),
          .gpu_neighbour = scenario_.host == HostKind::SharedGpu};
}

double Node::compiler_bytes() const {
  if (!compiled_from_ || *compiled_from_ < started_at_) return 0;
  const Compilation& plan = scenario_.compilation;
  const Instant done = std::min(play_.clock.now() - *compiled_from_, plan.takes);
  const auto bursts = 1 + (done / plan.grows_every);
  const double peak = compiles_ && done % plan.grows_every < kPeakLasts ? plan.peak_mebibytes : 0;
  return ((static_cast<double>(bursts) * plan.burst_mebibytes) + peak) * kMebibyte;
}

/// A kernel that spins on the GPU goes on while its process is stopped.
bool Node::loads_gpu() const {
  if (stands() || fault_ == Fault::SpinningStart)
    return scenario_.spins && !scenario_.spins_without_gpu;
  const Node& node = engine();
  if (node.stands()) return busy_since_ && !scenario_.spins_without_gpu;
  return !node.compiles_ && (node.in_round_ || play_.clock.now() < node.used_at_ + kGpuLoadPeriod);
}

core::GpuUse Node::gpu_use() const {
  if (!scenario_.has_gpu() || !has_process() || only_relays()) return core::GpuUse::NoGpu;
  if (scenario_.host == HostKind::UnreadableLoad) return core::GpuUse::Unknown;
  if (!loads_gpu()) return core::GpuUse::Idle;
  return scenario_.hides_gpu_owner() ? core::GpuUse::Unattributed : core::GpuUse::Busy;
}

}  // namespace fettle::sim::fleets
