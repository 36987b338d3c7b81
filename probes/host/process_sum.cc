#include "probes/host/process_sum.h"

#include <algorithm>

#include "core/detect/process_exit.h"
#include "probes/host/gpus.h"
#include "probes/host/node_processes.h"
#include "probes/host/part_processes.h"

namespace fettle::probes {
namespace {

void add_part_usage(const io::GroupUsage& usage, core::ProcessSample& sum) {
  sum.at = std::min(sum.at, usage.at);
  sum.cpu += usage.cpu;
  if (usage.stopped_cpu)
    sum.stopped_cpu = sum.stopped_cpu.value_or(core::Duration{0}) + *usage.stopped_cpu;
  sum.disk_reads += usage.disk_reads;
  sum.disk_writes += usage.disk_writes;
  sum.core_wait = std::max(sum.core_wait, usage.contention.value_or(0));
  sum.faulted_bytes += usage.faulted_bytes;
  sum.anonymous_bytes += usage.memory_bytes - usage.mapped_bytes;
  sum.mapped_bytes += usage.mapped_bytes;
  sum.compiles |= usage.compiles;
  sum.is_engine |= usage.has_engine;
  if (!usage.details || !usage.activity) return;
  sum.waits_for_disk |= usage.details->waits_for_disk;
  sum.runnable |= usage.details->runnable;
  sum.loaded_bytes += usage.activity->loaded_bytes;
  sum.client_bytes += usage.activity->client_bytes;
  sum.new_clients += usage.activity->new_clients;
}

/// Of the devices that are not NVIDIA's. Only details show their load. Without those they count as
/// idle, which confirms nothing, and has the details read as soon as work waits.
void add_other_devices(const PartProcesses::State& state, core::GpuUseSum& sum) {
  const io::OpenDevices& devices = state.devices;
  const GpuUse drm =
      state.usage.details || devices.drm == GpuUse::NoGpu ? devices.drm : GpuUse::Idle;
  devices.drm_in_use ? sum.add(drm) : sum.add_unused(drm);
  if (devices.other_device) sum.add_unused(GpuUse::Unknown);
}

/// Parts may have networks of their own, so another part is known only by its port.
void add_awaited_reply(const io::GroupUsage& usage, const NodeProcesses& processes,
                       core::ProcessSample& sum) {
  if (!usage.activity) return;
  const auto is_of_part = [&](std::uint16_t port) {
    return std::ranges::any_of(processes.parts(), [&](const auto& part) {
      const io::GroupUsage& other = part->state().usage;
      return &other != &usage && other.activity && other.activity->ports.contains(port);
    });
  };
  for (const auto& [port, reply] : usage.activity->awaited) {
    if (sum.asked_at >= reply.asked_at || is_of_part(port)) continue;
    sum.asked_at = reply.asked_at;
    sum.asked_peer = reply.peer;
  }
  for (const auto& [port, at] : usage.activity->called_at) {
    if (sum.called_at < at && !is_of_part(port)) sum.called_at = at;
  }
}

std::uint64_t bytes_off_gpus(const io::GroupUsage& usage, const Gpus& gpus) {
  const auto is_listed = [&](const std::vector<pid_t>& pids) {
    return gpus.use_of(pids, false) != GpuUse::NoGpu;
  };
  if (!is_listed(usage.pids)) return 0;
  std::uint64_t all = 0;
  for (const auto& [pid, bytes] : usage.workers) all += is_listed({pid}) ? 0 : bytes;
  return all;
}

}  // namespace

bool holds_nvidia_device(const NodeProcesses& processes) {
  return std::ranges::any_of(processes.parts(),
                             [](const auto& part) { return part->state().devices.nvidia; });
}

core::ProcessSample sum_of_parts(const NodeProcesses& processes, const Gpus& gpus) {
  const bool nvidia = holds_nvidia_device(processes);
  core::ProcessSample sum{.at = core::kNever,
                          .has_details = true,
                          .io = 0,
                          .gpu_neighbour = gpus.rivals_of(processes.pids(), nvidia).contended};
  core::GpuUseSum gpu;
  gpu.add(gpus.use_of(processes.pids(), nvidia));
  bool holds_gpu = nvidia;
  for (const auto& part : processes.parts()) {
    const PartProcesses::State& state = part->state();
    const io::GroupUsage& usage = state.usage;
    sum.is_whole &= usage.is_whole;
    sum.has_details &= usage.details && usage.activity;
    const auto io = usage.activity ? usage.activity->io : std::nullopt;
    const bool readable = sum.has_details && part->stop_sign() < core::StopSign::Paused;
    sum.io = sum.io && io && readable ? std::optional(*sum.io + *io) : std::nullopt;
    if (usage.pids.empty()) continue;
    add_part_usage(usage, sum);
    add_awaited_reply(usage, processes, sum);
    sum.off_gpu_bytes += bytes_off_gpus(usage, gpus);
    add_other_devices(state, gpu);
    sum.gpu_neighbour |= state.devices.drm_neighbour;
    holds_gpu |= state.devices.drm != GpuUse::NoGpu;
  }
  sum.gpu = gpu.total();
  // A proxy that shows the GPUs' load has their device open too, but is small and in no list.
  const bool is_large =
      sum.anonymous_bytes + sum.mapped_bytes >= core::ProcessExit::kServerBytesMin;
  sum.is_engine |= (holds_gpu && is_large) || gpus.use_of(processes.pids(), false) == GpuUse::Idle;
  return sum;
}

}  // namespace fettle::probes
