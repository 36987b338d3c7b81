#include "core/repair/stops/drain_guards.h"

#include <algorithm>
#include <ranges>

#include "core/health/hangs.h"
#include "core/health/serving.h"
#include "core/health/standing.h"
#include "core/repair/own_playbooks.h"
#include "core/repair/restarts.h"
#include "core/repair/slow_restart.h"
#include "core/repair/stops/run_phases.h"
#include "core/state/in_place.h"
#include "core/state/planned_facts.h"

namespace fettle::core::stops {
namespace {

/// An only node serves until no request runs in its unit, for `drain_timeout` at most. A stop
/// gains nothing by that.
std::optional<Hold> idle_moment_hold(const State& state, const Run& run) {
  const StepProgress& step = run.steps[run.step];
  const ServiceSpec& service = *find_service(state.spec, state.nodes.at(step.node).service);
  const Time until = step.began + service.traffic.drain_timeout;
  if (until <= state.now || step.attempt > 0 || holds_out(state, run) ||
      run.playbook == kOperatorStop)
    return std::nullopt;
  if (is_slow_restart(state, run) && has_dead_model(state, run.node)) return std::nullopt;
  for (const StepProgress& leaves : run.steps | std::views::drop(run.step)) {
    if (leaves.means.does != Does::TakeOut) break;
    if (!is_only_node(state, leaves.node) || cuts_answers(state, leaves.node)) continue;
    const Pending pending = pending_at(state, leaves.node);
    if (pending == Pending::None || pending == Pending::Hung) continue;
    return Hold{Rule::LastAnswers,
                leaves.node + " is the only node, so it serves until an idle moment, for " +
                    to_string(service.traffic.drain_timeout) + " at most",
                until};
  }
  return std::nullopt;
}

/// Without the node so few would serve that it had to return before any work is done there.
std::optional<Hold> needed_hold(const State& state, const std::string& name) {
  const std::string& service = state.nodes.at(name).service;
  Serving serving = serving_of(state, service);
  if (!serves(state, name) || serving.serving == 0) return std::nullopt;
  --serving.serving;
  if (!serving.few()) return std::nullopt;
  return Hold{Rule::MinHealthy,
              "without " + name + " fewer than half of " + service + "'s active nodes would serve"};
}

std::optional<Hold> first_of(std::vector<Hold> holds) {
  return holds.empty() ? std::nullopt : std::optional(std::move(holds.front()));
}

/// Without `traffic` no drain has asked the limits, so the stop itself must leave enough nodes.
std::optional<Hold> undrained_hold(const State& state, const Run& run) {
  for (const std::string& name : touched_by(state, run)) {
    if (is_only_node(state, name) || state.nodes.at(name).verdict == Verdict::Down) continue;
    for (const Hold& hold : why_not_restart(state, name)) {
      if (hold.rule == Rule::LastNode || hold.rule == Rule::MinHealthy) return hold;
    }
  }
  return std::nullopt;
}

bool is_live_in_place(const State& state, const Run& run, const std::string& node) {
  return restarts_in_place(state, run, node) && !is_gone(state.nodes.at(node));
}

/// A schedule must not act hours after its time.
bool has_missed_schedule(const State& state, const Run& run) {
  const StepProgress& step = run.steps[run.step];
  const bool leaves =
      step.means.does == Does::TakeOut || (state.level >= kGateStopTable && step.means.lowers);
  return playbook_of(state, run).trigger.verdict == Trigger::Schedule && leaves &&
         step.attempt == 0 && step.state == StepState::Waiting &&
         step.began + find_service(state.spec, state.nodes.at(step.node).service)
                          ->traffic.drain_timeout <=
             state.now;
}

bool is_draining(const State& state, const Run& run) {
  const StepProgress& step = run.steps[run.step];
  return step.means.does == Does::AwaitIdle && state.nodes.at(step.node).out_by == run.id;
}

}  // namespace

bool may_stay_in_traffic(const State& state, const Run& run, const std::string& name) {
  const bool may_cut =
      is_slow_restart(state, run) || run.origin == Origin::File || run.waivers.cut_requests;
  if (may_cut && cuts_answers(state, name)) return true;
  return state.level >= kGateContainers && is_gone(state.nodes.at(name)) &&
         !is_of_rollout(state, run);
}

std::optional<Hold> capacity_hold(const State& state, const Run& run, const TakeCensus& census) {
  const StepProgress& step = run.steps[run.step];
  if (step.means.does != Does::TakeOut) {
    if (!step.means.lowers) return std::nullopt;
    return run.planned ? undrained_hold(state, run) : first_of(why_not_lower(state, run));
  }
  // A further attempt keeps to the limits of now: those of the first may have been wider.
  if (!run.planned && step.attempt == 0) return first_of(why_not_isolate(state, step.node, census));
  if (is_live_in_place(state, run, step.node)) return std::nullopt;
  if (auto limit = first_of(why_not_order_isolation(state, step.node, census))) return limit;
  // With a node of its unit out already it ends at once rather than to wait.
  return !run.planned || holds_out(state, run) ? std::nullopt : needed_hold(state, step.node);
}

std::optional<Hold> requests_hold(const State& state, const Run& run) {
  if (!run.planned) return why_not_stop(state, run);
  const StepProgress& step = run.steps[run.step];
  const bool leaves = step.means.does == Does::TakeOut && is_live_in_place(state, run, step.node);
  return leaves ? idle_moment_hold(state, run) : std::nullopt;
}

std::optional<std::string> why_drain_failed(const State& state, const Run& run) {
  if (!run.planned) return std::nullopt;
  const StepProgress& step = run.steps[run.step];
  if (has_missed_schedule(state, run))
    return "it was skipped, because " + step.node + " could not be spared within `drain_timeout`";
  const bool needs_drain = run.origin == Origin::File ? step.means.lowers : step.means.destructive;
  if (needs_drain) {
    for (const std::string& name : touched_by(state, run)) {
      if (state.nodes.at(name).admin != Admin::InService) continue;
      if (may_stay_in_traffic(state, run, name)) continue;
      const bool restarts = step.means.does == Does::Restart;
      return name + " is in traffic again, so it is not " + (restarts ? "restarted" : "changed");
    }
  }
  if (!is_draining(state, run) || !restarts_in_place(state, run, step.node) ||
      run.awaits == Awaits::Nothing)
    return std::nullopt;
  return step.node +
         " still has requests after its drain, and is the only node, so it gets its traffic "
         "back. To " +
         (run.playbook == kOperatorStop ? "stop" : "restart") + " it all the same: --force";
}

std::optional<std::string> why_needed_back(const State& state, const Run& run) {
  const StepProgress& step = run.steps[run.step];
  const NodeState& node = state.nodes.at(step.node);
  const ServiceSpec* service = find_service(state.spec, node.service);
  const bool awaits_stop = state.level >= kGateStopTable && has_out(run, step.node) &&
                           !has_tried_stop(run, step.node) &&
                           (node.out_by == run.id || node.owner == Owner::Fettle);
  if (service == nullptr || (!is_draining(state, run) && !awaits_stop) ||
      restarts_in_place(state, run, step.node))
    return std::nullopt;
  if (node.verdict != Verdict::Healthy || !needs_every_node(state, *service)) return std::nullopt;
  return step.node + " is needed in traffic: too few others serve";
}

}  // namespace fettle::core::stops
