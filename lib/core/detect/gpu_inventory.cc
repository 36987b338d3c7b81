#include "core/detect/gpu_inventory.h"

#include <algorithm>
#include <numeric>
#include <tuple>

namespace fettle::core {
namespace {

void note_gpu_load(KnownGpu& gpu, const GpuReading& reading, Duration now) {
  std::erase_if(gpu.loads,
                [&](const GpuLoad& load) { return now - load.at >= GpuInventory::kLoadsKeptFor; });
  gpu.loads.push_back({now, reading.utilization.value_or(0), reading.process_loads});
  if (reading.utilization && *reading.utilization < kGpuComputesFromPercent) gpu.rested_at = now;
}

void note_gpu_processes(KnownGpu& gpu, const std::vector<GpuProcess>& processes, Duration now) {
  std::map<std::int32_t, Duration> arrivals;
  for (const GpuProcess& process : processes) {
    const auto known = gpu.arrivals.find(process.pid);
    const Duration fresh = gpu.has_arrivals ? now : Duration{0};
    arrivals[process.pid] = known == gpu.arrivals.end() ? fresh : known->second;
  }
  gpu.arrivals = std::move(arrivals);
  gpu.has_arrivals = true;
  gpu.ever_listed_processes = true;
}

/// The first count is history: nobody knows when those errors happened.
void note_ecc_errors(KnownGpu& gpu, std::uint64_t count, Duration now) {
  if (count == 0) gpu.ecc_rose_at.reset();
  if (gpu.ecc_errors && count > *gpu.ecc_errors) gpu.ecc_rose_at = now;
  gpu.ecc_errors = count;
}

void note_gpu_heat(KnownGpu& gpu, bool hot, Duration now) {
  if (now - gpu.hot_at > GpuInventory::kCoolAfter) gpu.hot_since.reset();
  if (!hot) return;
  gpu.hot_at = now;
  if (!gpu.hot_since) gpu.hot_since = now;
}

/// The Xids of processes are kept apart, because each concerns another node.
bool is_same_xid(const XidEvent& known, Xid xid, Duration at) {
  const bool together = std::chrono::abs(at - known.at) <= GpuInventory::kStaleAfter;
  if (together && (xid.pid == 0 || known.xid.pid == 0) && !rule_for(xid, {}).of_process) {
    xid.pid = known.xid.pid;
  }
  return xid == known.xid;
}

}  // namespace

bool is_fresh(const KnownGpu& gpu, Duration now) {
  return gpu.read_at && now - *gpu.read_at <= GpuInventory::kStaleAfter;
}

bool is_lost(const KnownGpu& gpu) { return gpu.missing || gpu.access == GpuAccess::Lost; }

bool has_any_of(const KnownGpu& gpu, const std::vector<std::int32_t>& pids) {
  return std::ranges::any_of(pids, [&](std::int32_t pid) { return gpu.arrivals.contains(pid); });
}

void GpuInventory::counted(std::uint32_t count) {
  awaited_.emplace(std::min<std::size_t>(count, kGpusMax));
  std::iota(awaited_->begin(), awaited_->end(), 0U);
  for (KnownGpu& gpu : gpus_) gpu.reported = false;
  if (is_complete()) find_missing();
}

KnownGpu* GpuInventory::with_key(const std::string& key) {
  const auto found = std::ranges::find(gpus_, key, &KnownGpu::key);
  if (found != gpus_.end()) return &*found;
  if (gpus_.size() >= kGpusMax) return nullptr;
  return &gpus_.emplace_back(KnownGpu{.key = key});
}

KnownGpu* GpuInventory::subject_of(const GpuReading& reading) {
  const std::string nameless = "#" + std::to_string(reading.index);
  if (!reading.pci.empty()) {
    std::erase_if(gpus_, [&](const KnownGpu& gpu) { return gpu.key == nameless; });
    return with_key(reading.pci);
  }
  const auto same = std::ranges::find_if(
      gpus_, [&](const KnownGpu& gpu) { return gpu.index == reading.index && !gpu.missing; });
  return same == gpus_.end() ? with_key(nameless) : &*same;
}

void GpuInventory::find_missing() {
  // A GPU that failed before it said its address may be any of them.
  const bool doubt = std::ranges::any_of(gpus_, [](const KnownGpu& gpu) {
    return gpu.reported && gpu.last.pci.empty() && gpu.key.starts_with('#');
  });
  for (KnownGpu& gpu : gpus_) {
    if (gpu.reported || !gpu.index || doubt) continue;
    gpu.missing = true;
    gpu.last = {};
    gpu.arrivals.clear();
  }
}

void GpuInventory::read(const GpuReading& reading, Duration now) {
  if (KnownGpu* gpu = subject_of(reading)) {
    gpu->reported = true;
    gpu->missing = false;
    gpu->index = reading.index;
    gpu->last = reading;
    if (!reading.uuid.empty()) gpu->uuid = reading.uuid;
    if (!reading.name.empty()) gpu->name = reading.name;
    if (reading.access != GpuAccess::Failed) {
      gpu->access = reading.access;
      gpu->read_at = now;
    }
    if (reading.access == GpuAccess::Lost) gpu->arrivals.clear();
    gpu->remap_pending = reading.remap_pending.value_or(gpu->remap_pending);
    gpu->remap_failed = reading.remap_failed.value_or(gpu->remap_failed);
    if (reading.recovery.value_or(gpu->recovery) != gpu->recovery) gpu->recovery_since = now;
    gpu->recovery = reading.recovery.value_or(gpu->recovery);
    note_gpu_load(*gpu, reading, now);
    if (reading.processes) note_gpu_processes(*gpu, *reading.processes, now);
    if (reading.ecc_errors) note_ecc_errors(*gpu, *reading.ecc_errors, now);
    note_gpu_heat(*gpu, reading.hot, now);
  }
  if (awaited_ && std::erase(*awaited_, reading.index) > 0 && is_complete()) find_missing();
}

void GpuInventory::logged(const Xid& xid, Duration at) {
  if (!xid.of_switch) {
    const KnownGpu* gpu = with_key(xid.pci);
    if (gpu == nullptr || (gpu->reset_at && at <= *gpu->reset_at)) return;
  }
  const auto same = std::ranges::find_if(
      events_, [&](const XidEvent& event) { return is_same_xid(event, xid, at); });
  if (same != events_.end()) {
    same->xid.pid = std::max(same->xid.pid, xid.pid);
    same->at = std::max(same->at, at);
    return;
  }
  events_.push_back({xid, at});
  if (events_.size() > kEventsMax) drop_an_event();
}

/// The oldest of the most frequent kind, and of the mildest kind among those: a flood pushes out
/// only itself.
void GpuInventory::drop_an_event() {
  std::map<std::pair<std::string, std::uint32_t>, int> counts;
  for (const XidEvent& event : events_) ++counts[{event.xid.pci, event.xid.code}];
  events_.erase(std::ranges::min_element(events_, {}, [&](const XidEvent& event) {
    return std::tuple(-counts[{event.xid.pci, event.xid.code}], rule_for(event.xid, {}).action,
                      event.at);
  }));
}

void GpuInventory::was_reset(const std::string& uuid, Duration now) {
  const auto gpu = std::ranges::find(gpus_, uuid, &KnownGpu::uuid);
  if (uuid.empty() || gpu == gpus_.end()) return;
  gpu->reset_at = now;
  gpu->ecc_rose_at.reset();
  std::erase_if(events_, [&](const XidEvent& event) {
    return !event.xid.of_switch && event.xid.pci == gpu->key;
  });
}

}  // namespace fettle::core
