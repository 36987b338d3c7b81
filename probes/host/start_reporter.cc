#include "probes/host/start_reporter.h"

#include <algorithm>

#include "core/model/container_name.h"
#include "probes/host/node_processes.h"
#include "probes/host/part_processes.h"

namespace fettle::probes {

void StartReporter::begin_anew() {
  const core::Sight sight = sight_;
  *this = {};
  sight_ = sight;
}

void StartReporter::take(const NodeProcesses& processes, core::ProcessSample sample, bool gpu_rests,
                         bool is_down) {
  // A reading may have begun before the port opened, so its owner is sought in several.
  constexpr int kOwnerSamples = 3;
  if (sample.port_open) open_samples_ = std::min(open_samples_ + 1, kOwnerSamples);
  const bool may_start = open_samples_ < kOwnerSamples || is_down;
  bool readable = gpu_rests;
  std::uint64_t io = 0;
  for (const auto& part : processes.parts()) {
    part->want_activity(may_start);
    const auto activity = part->state().usage.activity.value_or(io::ProcessActivity{});
    readable = readable && activity.io && part->stop_sign() < core::StopSign::Paused;
    io += activity.io.value_or(0);
    if (sample.is_engine || part->state().usage.container_main != 0)
      sight_ = std::max(sight_, core::Sight::Engine);
    // A container's port is published by its runtime, often under another number.
    if (activity.owns_port || core::is_container(part->unit())) sight_ = core::Sight::Port;
  }
  if (readable) sample.io = io;
  idle_.take(sample);
  sampled_at_ = sample.at;
}

void StartReporter::port_tried(core::Time at, bool accepts) {
  accepts_since_ = accepts ? std::min(accepts_since_, at) : core::kNever;
  port_taken_ = accepts && at - accepts_since_ >= core::ProcessExit::kServesFor;
}

core::StartReport StartReporter::report(const NodeProcesses& processes, core::Time now) const {
  const bool lives = !processes.pids().empty();
  return {.sight = sight_,
          .idle = lives && idle_.is_idle() && now - sampled_at_ <= core::IdleProcesses::kGapMax,
          .port_taken = !lives && port_taken_,
          .memory_kill = memory_kill_};
}

}  // namespace fettle::probes
