#include "probes/host/start_reporter.h"

#include <algorithm>
#include <utility>

#include "core/model/container_name.h"
#include "core/model/hang_limits.h"
#include "io/host/start_recipe.h"
#include "probes/host/node_processes.h"
#include "probes/host/part_processes.h"

namespace fettle::probes {

void StartReporter::begin_anew() {
  reading_.reset();
  recipe_ = {};
  recipe_due_ = {};
  open_samples_ = 0;
  accepts_since_ = core::kNever;
  port_taken_ = memory_kill_ = responded_ = before_engine_ = false;
  adopted_.reset();
  start_time_.reset();
  took_ = {};
}

bool StartReporter::take(const NodeProcesses& processes, const core::ProcessSample& sample,
                         bool is_down) {
  // A reading may have begun before the port opened, so its owner is sought in several.
  constexpr int kOwnerSamples = 3;
  // A script may become the engine at any time until the port opens.
  constexpr core::Duration kRecipeEvery = std::chrono::seconds(30);
  if (open_samples_ == 0 && sample.port_open) recipe_due_ = sample.at;
  if (sample.at >= recipe_due_ && read_recipe(processes))
    recipe_due_ = sample.port_open ? core::kNever : sample.at + kRecipeEvery;
  const PartProcesses& first = *processes.parts().front();
  const bool has_engine = first.state().usage.has_engine;
  had_engine_ = had_engine_ || (has_engine && sample.port_open);
  before_engine_ = had_engine_ && !has_engine && !sample.port_open;
  seek_start_time(first, sample);
  if (sample.port_open) open_samples_ = std::min(open_samples_ + 1, kOwnerSamples);
  for (const auto& part : processes.parts()) {
    const auto activity = part->state().usage.activity.value_or(io::ProcessActivity{});
    if (sample.is_engine || part->state().usage.container_main != 0)
      sight_ = std::max(sight_, core::Sight::Engine);
    // A container's port is published by its runtime, often under another number.
    if (activity.owns_port || core::is_container(part->unit())) sight_ = core::Sight::Port;
  }
  return open_samples_ < kOwnerSamples || is_down;
}

/// False: it must be tried again.
bool StartReporter::read_recipe(const NodeProcesses& processes) {
  const PartProcesses& part = *processes.parts().front();
  const auto& main = part.state().main;
  if (!main) return false;
  const auto found = std::make_shared<core::StartRecipe>();
  return reading_.emplace(loop_, "command of " + part.unit())
      .start(
          [found, command = part.command(), pid = main->pid, began = main->began] {
            *found = io::read_start_recipe(command, pid, io::Loop::now() - began);
          },
          [this, found] { recipe_ = *found; });
}

/// The age at which a process is first seen to serve overstates its start if it ran before Fettle,
/// or if it loads its model for its first request.
void StartReporter::seek_start_time(const PartProcesses& part, const core::ProcessSample& sample) {
  const auto& main = part.state().main;
  if (!main) return;
  const bool is_old = 2 * (sample.at - main->began) > core::kIdleStartFor;
  const bool adopted = *(adopted_ = adopted_.value_or(is_old));
  const bool opens = sample.port_open && open_samples_ == 0;
  const bool has_responded = std::max(sample.served_at, sample.canary_responded) > main->began;
  const bool responds = has_responded && !std::exchange(responded_, true);
  if (took_ > core::Duration{0} || !is_old || !(responds || (adopted && opens))) return;
  start_time_.emplace(*host_, part, [this, adopted](core::Duration took, bool loads_on_demand) {
    if (adopted || loads_on_demand) took_ = took;
  });
}

void StartReporter::port_tried(core::Time at, bool accepts) {
  accepts_since_ = accepts ? std::min(accepts_since_, at) : core::kNever;
  port_taken_ = accepts && at - accepts_since_ >= core::ProcessExit::kServesFor;
}

core::StartReport StartReporter::report(const NodeProcesses& processes) const {
  const bool lives = !processes.pids().empty();
  return {.sight = sight_,
          .port_taken = !lives && port_taken_,
          .memory_kill = memory_kill_,
          .took = took_,
          .recipe = {recipe_.command, before_engine_ ? 0 : recipe_.arguments}};
}

}  // namespace fettle::probes
