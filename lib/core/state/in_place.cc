#include "core/state/in_place.h"

#include <algorithm>

#include "core/state/maintained_hosts.h"
#include "core/state/run_facts.h"

namespace fettle::core {
namespace {

/// The run's step of that kind for the node; null: it has none.
const StepProgress* step_for(const Run& run, const std::string& node, Does does) {
  const auto step = std::ranges::find_if(run.steps, [&](const StepProgress& one) {
    return one.node == node && one.means.does == does;
  });
  return step == run.steps.end() ? nullptr : &*step;
}

/// Nodes of one unit have one restart between them, so the run may be at another node meanwhile.
const Run* run_in_place(const State& state, const std::string& node) {
  if (!is_only_node(state, node)) return nullptr;
  for (const Run& run : runs_at(state, node)) {
    if (!restarts_in_place(state, run, node) || run.awaits != Awaits::Nothing) continue;
    const StepProgress* returns = step_for(run, node, Does::PutBack);
    const bool goes_on =
        returns == nullptr ? playbook_of(state, run).intended_stop : !returns->finished_at;
    if (goes_on && !is_over(run.state)) return &run;
  }
  return nullptr;
}

}  // namespace

bool is_only_node(const State& state, const std::string& node) {
  if (state.level < kGateRestartInPlace || !state.nodes.contains(node)) return false;
  const ServiceSpec* service = find_service(state.spec, state.nodes.at(node).service);
  return service != nullptr && service->nodes.size() == 1;
}

bool restarts_in_place(const State& state, const Run& run, const std::string& node) {
  const auto is_rollout = [](const StepProgress& step) { return step.means.changes_version; };
  return run.planned && is_only_node(state, node) && std::ranges::none_of(run.steps, is_rollout);
}

bool awaits_restart_in_place(const State& state, const std::string& node) {
  const Run* run = run_in_place(state, node);
  return run != nullptr && !is_restarting_in_place(state, node);
}

bool is_restarting_in_place(const State& state, const std::string& node) {
  const Run* run = run_in_place(state, node);
  const StepProgress* leaves = run == nullptr ? nullptr : step_for(*run, node, Does::TakeOut);
  return leaves != nullptr && (leaves->attempt > 0 || leaves->state == StepState::Skipped);
}

bool is_starting_in_place(const State& state, const std::string& node) {
  if (!is_restarting_in_place(state, node)) return false;
  const StepProgress* step = step_of(*run_in_place(state, node));
  if (step == nullptr) return false;
  const Does does = step->means.does;
  return does == Does::Restart ? step->attempt > 0
                               : does != Does::TakeOut && does != Does::AwaitIdle;
}

bool is_gap_planned(const State& state, const std::string& service) {
  const ServiceSpec* spec = find_service(state.spec, service);
  if (spec == nullptr || spec->nodes.empty()) return false;
  const std::string& node = spec->nodes.front().name;
  if (!is_only_node(state, node)) return false;
  const auto puts_back = [&](const Run& run) {
    const StepProgress* step = step_of(run);
    return step != nullptr && step->node == node && step->means.does == Does::PutBack &&
           !attempt_is_closed(run);
  };
  return is_restarting_in_place(state, node) ||
         std::ranges::any_of(runs_at(state, node), puts_back);
}

bool is_service_paused(const State& state, const std::string& service) {
  const ServiceSpec* spec = find_service(state.spec, service);
  if (state.level < kGateStopTable || spec == nullptr || spec->nodes.empty()) return false;
  return std::ranges::all_of(spec->nodes, [&](const NodeSpec& one) {
    const NodeState& node = state.nodes.at(one.name);
    return node.intended_stop || (node.work && (node.work->left || node.work->run)) ||
           returns_with_host(state, one.name);
  });
}

bool is_fit_to_return(const State& state, const std::string& name) {
  const NodeState& node = state.nodes.at(name);
  return node.verdict == Verdict::Healthy ||
         (node.verdict == Verdict::Degraded && !is_stalled(node) && is_only_node(state, name));
}

}  // namespace fettle::core
