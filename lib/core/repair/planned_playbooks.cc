#include "core/repair/planned_playbooks.h"

#include <ranges>

#include "core/health/observed.h"
#include "core/model/playbook_traits.h"
#include "core/repair/limits.h"
#include "core/repair/matching.h"
#include "core/repair/observe_mode.h"
#include "core/repair/own_playbooks.h"
#include "core/repair/restarts.h"
#include "core/state/in_place.h"

namespace fettle::core {
namespace {

bool has_step_that(const PlaybookSpec& playbook, Does does) {
  return std::ranges::any_of(
      playbook.steps, [&](const StepSpec& step) { return step.declared.means.does == does; });
}

/// Puts the steps of `fettle restart` that it lacks around the playbook's own stop and start.
void add_drain_and_return(const State& state, const std::string& name, PlaybookSpec& playbook) {
  std::vector<StepSpec>& steps = playbook.steps;
  const auto stop = std::ranges::find_if(steps, stops_node);
  const auto after_start = std::ranges::find_if(std::views::reverse(steps), starts_node).base();
  std::vector<StepSpec> before;
  std::vector<StepSpec> after;
  for (StepSpec& step : restart_playbook(state.spec, by_unit(state.spec, {name})).steps) {
    const Does does = step.declared.means.does;
    if (does == Does::Restart ||
        (moves_traffic(does) && step.node == name && has_step_that(playbook, does)))
      continue;
    step.id.insert(0, "drain:");
    if (does == Does::TakeOut) step.when = stop->when;
    if (does == Does::AwaitIdle)
      step.on_failure = OnFailure::Continue;  // no operator waits to be asked
    (does == Does::TakeOut || does == Does::AwaitIdle ? before : after).push_back(std::move(step));
  }
  const auto stops_at = stop - steps.begin();
  if (after_start > stop) steps.insert(after_start, after.begin(), after.end());
  steps.insert(steps.begin() + stops_at, before.begin(), before.end());
}

std::string why_withdrawn(const State& state, const Run& run) {
  const NodeState& node = state.nodes.at(run.node);
  const Trigger trigger = playbook_of(state, run).trigger.verdict;
  if (trigger == Trigger::Manual) return "";
  if (const auto hold = freeze_hold(state, run.service)) return hold->reason;
  if (only_observes(state, run.service) || node.work)
    return run.node + " is in observe mode or in maintenance";
  if (node.verdict == Verdict::Down) return run.node + " has gone down meanwhile";
  return trigger == Trigger::Degraded && run.incident && node.verdict == Verdict::Healthy
             ? run.node + " is healthy without it"
             : "";
}

}  // namespace

void plan_if_serving(const State& state, RunOrder& order) {
  PlaybookSpec& playbook = order.playbook;
  if (!can_be_planned(playbook) || order.planned || order.first_step > 0 ||
      order.mode == Mode::Observe || state.nodes.at(order.node).verdict == Verdict::Down)
    return;
  const bool is_alone = is_only_node(state, order.node);
  if (isolates(playbook) && !is_alone)
    return;  // it has its own drain, and the limits apply to that
  const bool stops = std::ranges::any_of(playbook.steps, stops_node);
  if (!stops && !(isolates(playbook) && has_step_that(playbook, Does::PutBack))) return;
  order.planned = order.by_person = true;
  // A stop for good may protect the hardware, and a drain would not spare an only node's users.
  order.force = stops && is_alone && std::ranges::none_of(playbook.steps, starts_node);
  if (stops && !order.force) add_drain_and_return(state, order.node, playbook);
}

void withdraw_planned_playbooks(Applying& ap, const std::string& name) {
  for (const RunId id : std::set(ids_at(ap.state, name))) {
    const Run& run = std::as_const(ap.state).runs.at(id);
    const StepProgress* step = step_of(run);
    if (!run.planned || run.origin != Origin::File || run.node != name || step == nullptr) continue;
    if (step->means.does != Does::TakeOut && step->means.does != Does::AwaitIdle) continue;
    if (const std::string why = why_withdrawn(ap.state, run); !why.empty()) cancel_run(ap, id, why);
  }
}

void hold_stops(State& state, const Run& run) {
  if (!playbook_of(state, run).cooperative) return;
  for (const StepProgress& step : run.steps) {
    const bool has_stopped = step.means.lowers && step.state == StepState::Succeeded &&
                             state.nodes.contains(step.node) && state.nodes.at(step.node).halted;
    if (has_stopped) state.nodes.at(step.node).stopped_by = run.playbook;
  }
}

}  // namespace fettle::core
