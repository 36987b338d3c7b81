#include "core/repair/next/start_steps.h"

#include <algorithm>

#include "core/health/liveness.h"
#include "core/health/shared_gpus.h"
#include "core/health/starts.h"
#include "core/model/start_times.h"
#include "core/repair/parts.h"
#include "core/repair/runs.h"

namespace fettle::core {
namespace {

/// A host that tries the right port reports a start within this time after the node is healthy.
constexpr Duration kPortFoundWithin = std::chrono::seconds(5);

bool starts_its_node(const State& state, const Run& run, std::size_t step) {
  const Declared& act = playbook_of(state, run).steps.at(step).declared;
  const NodeSpec* spec = spec_of(state, run.steps.at(step).node);
  if (state.level < kGateKeepTrying || act.what != Uses::Unit || spec == nullptr) return false;
  const bool starts = act.means.does == Does::Restart || (act.means.starts && !act.means.lowers);
  return starts && (act.uses.empty() || act.uses == spec->unit);
}

}  // namespace

std::optional<Hold> gpu_turn_hold(const State& state, const std::string& name) {
  const NodeSpec* spec = spec_of(state, name);
  if (state.level < kGateGpuTurns || spec == nullptr) return std::nullopt;
  const NodeState& node = state.nodes.at(name);
  if (node.start.turn_until > state.now) return std::nullopt;
  std::optional<Hold> hold;
  for (const auto& [other_name, other] : state.nodes) {
    if (other.start.turn_until <= (hold ? hold->until : state.now)) continue;
    const NodeSpec* other_spec = spec_of(state, other_name);
    if (other_spec == nullptr || runs_as(*other_spec, parts_of(*spec))) continue;
    if (!share_a_gpu(state, *spec, *other_spec)) continue;
    hold = {Rule::GpuTurn, other_name + " is starting on the same GPU", other.start.turn_until};
  }
  return hold;
}

std::optional<Hold> gpu_turn_hold(const State& state, const Run& run) {
  const StepProgress& step = run.steps.at(run.step);
  if (step.attempt > 0) return std::nullopt;
  const auto restarts_it = [&](const StepProgress& one) {
    return one.node == step.node && one.means.does == Does::Restart;
  };
  const bool prepares = run.planned && step.means.does == Does::TakeOut &&
                        std::ranges::any_of(run.steps, restarts_it);
  if (!prepares && !starts_its_node(state, run, run.step)) return std::nullopt;
  return gpu_turn_hold(state, step.node);
}

void note_start_order(Applying& ap, const Run& run) {
  if (!starts_its_node(ap.state, run, run.step)) return;
  const StepProgress& step = run.steps.at(run.step);
  NodeState& node = ap.state.nodes.at(step.node);
  NodeStart& start = node.start;
  if (start.hangs && step.attempt == 1) ++start.hung_restarts;
  start.ordered = true;
  start.ordered_at = ap.state.now;
  if (start.turn_until > ap.state.now) return;
  // The turn is measured anew once the old process has stopped and the new one is reported.
  start.turn_until = ap.state.now + kStopsWithin +
                     gpu_turn_length(start.longest, start_period_of(*ap.service(node.service)));
}

void end_start_order(Applying& ap, const Run& run, const std::string& name) {
  if (!ap.state.nodes.contains(name) || !ap.state.nodes.at(name).start.ordered) return;
  for (std::size_t i = 0; i < run.steps.size(); ++i) {
    const StepProgress& step = run.steps[i];
    if (step.node == name && step.attempt > 0 && starts_its_node(ap.state, run, i))
      return end_gpu_turn(ap, ap.state.nodes.at(name));
  }
}

bool ordered_start_hangs(const NodeState& node) {
  return node.start.hangs && node.start.hangs_at > node.start.ordered_at;
}

bool has_started_anyway(const State& state, const Run& run) {
  const StepProgress* step = step_of(run);
  if (state.level < kGateHealthEndsWait || step == nullptr || step->tasks.empty() ||
      !step->acts.empty() || !starts_its_node(state, run, run.step))
    return false;
  const NodeState& node = state.nodes.at(step->node);
  if (node.verdict != Verdict::Healthy || node.verdict_index <= step->index) return false;
  // The old process may recover just before its host stops it, so health alone is not enough.
  const bool for_fault = node.incident && !run.deliberate;
  const Time old_until = for_fault ? state.incidents.at(*node.incident).since : step->began;
  return node.start.began > std::min(old_until, step->began) ||
         node.watched_since > step->started_at;
}

bool close_start_at_lost_host(const State& state, Run& run) {
  if (!has_started_anyway(state, run)) return false;
  StepProgress& step = run.steps.at(run.step);
  TaskProgress& task = step.tasks.front();
  // Otherwise the order may still arrive, and stop a process that serves.
  const bool is_harmless = spec_of(state, step.node)->host != task.host ||
                           (!run.deliberate && state.nodes.at(step.node).start.began > step.began);
  if (is_live(state, task.host) || !is_harmless) return false;
  task.state = TaskState::Unreachable;
  step.abandoned = true;
  step.reason = step.node + " is healthy, so the run waits no longer for " + task.host;
  return true;
}

Time port_wait_due(const State& state, const std::string& name) {
  const Time due = state.nodes.at(name).verdict_at + kPortFoundWithin;
  const auto waits = [&](const Run& run) { return has_started_anyway(state, run); };
  return due > state.now && std::ranges::any_of(runs_at(state, name), waits) ? due : kNever;
}

void abandon_vain_start(Applying& ap, Run& run) {
  StepProgress& step = run.steps.at(run.step);
  // The tasks of a node with parts do not wait for its port.
  if (step.abandoned || !step.acts.empty() || !starts_its_node(ap.state, run, run.step)) return;
  const NodeState& node = ap.state.nodes.at(step.node);
  std::string why;
  if (ordered_start_hangs(node)) why = "the start of " + step.node + " hung";
  if (run.origin == Origin::Repair && node.incident) {
    // A host carries out an open task again after each reboot.
    const OwnRestarts& own = ap.state.incidents.at(*node.incident).own_restarts;
    if (own.harm == StartHarm::Reboot && own.harmful >= kHarmfulStartsMax)
      why = "the host of " + step.node + " rebooted";
  }
  if (has_started_anyway(ap.state, run) && node.verdict_at + kPortFoundWithin <= ap.state.now)
    why = step.node + " is healthy, so its host waits no longer for its port";
  if (why.empty()) return;
  step.abandoned = true;
  step.reason = why;
  for (const TaskProgress& task : step.tasks)
    ap.effects.emplace_back(effect::Cancel{task.task.key, task.task.fence, why});
}

}  // namespace fettle::core
