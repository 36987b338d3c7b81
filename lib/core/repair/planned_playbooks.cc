#include "core/repair/planned_playbooks.h"

#include <ranges>

#include "core/model/playbook_traits.h"
#include "core/repair/limits.h"
#include "core/repair/matching.h"
#include "core/repair/own_playbooks.h"
#include "core/repair/restarts.h"
#include "core/repair/stops/may_stop.h"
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

/// The fault for which the run began is over.
bool has_recovered(const State& state, const Run& run) {
  return playbook_of(state, run).trigger.verdict == Trigger::Degraded && run.incident &&
         state.nodes.at(run.node).verdict == Verdict::Healthy;
}

}  // namespace

bool gets_planned(const State& state, const std::string& name, const PlaybookSpec& playbook) {
  if (!can_be_planned(playbook) || playbook.protective ||
      state.nodes.at(name).verdict == Verdict::Down)
    return false;
  if (isolates(playbook) && !is_only_node(state, name))
    return false;  // it has its own drain, and the limits apply to that
  return std::ranges::any_of(playbook.steps, stops_node) ||
         (isolates(playbook) && has_step_that(playbook, Does::PutBack));
}

void plan_if_serving(const State& state, RunOrder& order) {
  PlaybookSpec& playbook = order.playbook;
  if (order.planned || order.first_step > 0 || order.mode == Mode::Observe ||
      !gets_planned(state, order.node, playbook))
    return;
  order.planned = order.deliberate = true;
  if (order.initiator == Initiator::Repair) order.initiator = Initiator::Degraded;
  if (playbook.trigger.verdict == Trigger::Manual) order.initiator = Initiator::Operator;
  if (std::ranges::none_of(playbook.steps, stops_node)) return;
  // A stop for good may protect the hardware, and a drain would not spare an only node's users.
  if (is_only_node(state, order.node) && !playbook.intended_stop &&
      std::ranges::none_of(playbook.steps, starts_node)) {
    order.waivers = {.force = true};
  } else {
    add_drain_and_return(state, order.node, playbook);
  }
}

void withdraw_planned_playbooks(Applying& ap, const std::string& name) {
  for (const RunId id : std::set(ids_at(ap.state, name))) {
    const Run& run = std::as_const(ap.state).runs.at(id);
    const StepProgress* step = step_of(run);
    if (!run.planned || run.origin != Origin::File || run.node != name || step == nullptr) continue;
    if (step->means.does != Does::TakeOut && step->means.does != Does::AwaitIdle) continue;
    const Ruling ruling = may_stop(ap.state, request_of(ap.state, run, Moment::Review));
    if (const Objection* end = ruling.ends()) {
      cancel_run(ap, id, end->hold.reason);
    } else if (has_recovered(ap.state, run)) {
      cancel_run(ap, id, name + " is healthy without it");
    }
  }
}

void note_owed_returns(State& state, const Run& run) {
  const bool is_unasked = run.initiator == Initiator::Degraded ||
                          run.initiator == Initiator::Trigger ||
                          run.initiator == Initiator::Slowness;
  if (!is_unasked || run.state == RunState::Succeeded || !freeze_hold(state, run.service)) return;
  for (const StepProgress& step : run.steps) {
    if (step.means.does != Does::TakeOut || step.attempt == 0 || !state.nodes.contains(step.node))
      continue;
    NodeState& node = state.nodes.at(step.node);
    node.owed_return = node.owner == Owner::Fettle || node.isolation_in_doubt;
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
