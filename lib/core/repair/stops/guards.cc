#include "core/repair/stops/guards.h"

#include <algorithm>
#include <span>

#include "core/health/observed.h"
#include "core/health/panic.h"
#include "core/health/quiet.h"
#include "core/model/playbook_traits.h"
#include "core/repair/next/start_steps.h"
#include "core/repair/restarts.h"
#include "core/repair/start_obstacles.h"
#include "core/repair/stops/drain_guards.h"
#include "core/repair/stops/run_phases.h"
#include "core/replay/stop_cells.h"
#include "core/state/in_place.h"
#include "core/state/planned_facts.h"

namespace fettle::core::stops {
namespace {

std::optional<Hold> hold_if(bool holds, std::string reason) {
  return holds ? std::optional(Hold{.reason = std::move(reason)}) : std::nullopt;
}

std::optional<Hold> as_hold(Rule rule, std::optional<std::string> reason) {
  return reason ? std::optional(Hold{rule, *std::move(reason)}) : std::nullopt;
}

/// A playbook of an observed service begins all the same, and only records what it would do.
std::optional<Hold> observe_hold(const State& state, const StopRequest& request,
                                 const std::string& service) {
  const std::string& own =
      request.run != nullptr ? request.run->service : state.nodes.at(request.node).service;
  if (request.run == nullptr && request.playbook != nullptr && service == own) return std::nullopt;
  // Admission has not seen this service, so a cancelled repair would begin again at once.
  if (request.initiator == Initiator::Repair && service != own) return std::nullopt;
  return hold_if(only_observes(state, service), service + " is in observe mode");
}

/// A unit is stopped next. A program that comes before that may remove an obstacle, and so may a
/// reboot.
bool stops_unit_next(const StopRequest& request) {
  if (request.playbook == nullptr) return true;
  const auto steps =
      std::span(request.playbook->steps).subspan(request.run == nullptr ? 0 : request.run->step);
  const auto next = std::ranges::find_if(
      steps, [](const StepSpec& step) { return step.declared.means.destructive; });
  return next != steps.end() && next->declared.what == Uses::Unit && next->declared.uses.empty();
}

std::optional<Hold> obstacle_hold(const State& state, const StopRequest& request,
                                  const std::string& subject) {
  if (state.level < kGateStopTable) {
    return as_hold(Rule::Obstacle, request.moment == Moment::Step
                                       ? replay::obstacle_at_step(state, *request.run)
                                       : start_obstacle(state, subject));
  }
  if (request.run != nullptr && request.run->undo_from > 0)
    return std::nullopt;  // it may be the remedy
  const bool stops_named_unit = request.run != nullptr && subject != request.node &&
                                !request.run->steps.at(request.run->step).means.whole_host;
  if (!stops_unit_next(request) && !stops_named_unit) return std::nullopt;
  return as_hold(Rule::Obstacle, start_obstacle(state, subject));
}

std::optional<Hold> not_serving_hold(const State& state, const StopRequest& request) {
  const NodeState& node = state.nodes.at(request.node);
  if (request.run == nullptr) {
    const bool is_unsure = is_unfit(node) || node.verdict == Verdict::Unknown || node.halted;
    const bool is_absent =
        request.initiator == Initiator::Trigger ? is_unsure : node.verdict == Verdict::Down;
    return hold_if(is_absent && stops_own_unit(request), "it does not serve, so it is not stopped");
  }
  const Run& run = *request.run;
  if (state.level >= kGateStopTable && has_tried_stop(run, request.node)) return std::nullopt;
  return hold_if(node.verdict == Verdict::Down && (run.planned || stops_own_unit(request)),
                 request.node + " has gone down meanwhile");
}

/// At admission: the drain of the last of several nodes would wait for ever.
std::optional<Hold> last_of_several_hold(const State& state, const StopRequest& request) {
  if (request.initiator != Initiator::Trigger || is_only_node(state, request.node) ||
      !stops_own_unit(request) ||
      (request.playbook != nullptr && !can_be_planned(*request.playbook)))
    return std::nullopt;
  const std::vector<Hold> holds = why_not_restart(state, request.node);
  const auto last = std::ranges::find(holds, Rule::LastNode, &Hold::rule);
  return last == holds.end() ? std::nullopt : std::optional(*last);
}

/// At admission of `fettle stop`.
std::optional<Hold> lasting_stop_hold(const State& state, const StopRequest& request) {
  if (is_only_node(state, request.node)) return std::nullopt;
  const std::vector<Hold> holds = why_not_restart(state, request.node);
  return holds.empty() ? std::nullopt : std::optional(holds.front());
}

bool is_harmful_in_panic(const StopRequest& request) {
  if (request.run == nullptr)
    return request.initiator != Initiator::Trigger || stops_own_unit(request);
  const Meaning& means = request.run->steps.at(request.run->step).means;
  return means.destructive && !moves_traffic(means.does);
}

/// The guards that depend on how far a run has come.
std::optional<Hold> hold_of_step(Guard guard, const State& state, const StopRequest& request) {
  if (request.lasts && guard == Guard::Capacity) return lasting_stop_hold(state, request);
  if (request.run == nullptr)
    return guard == Guard::Capacity ? last_of_several_hold(state, request) : std::nullopt;
  const Run& run = *request.run;
  if (guard == Guard::Drain) return as_hold(Rule::LastAnswers, why_drain_failed(state, run));
  if (guard == Guard::Needed) return as_hold(Rule::MinHealthy, why_needed_back(state, run));
  if (guard == Guard::Capacity) return capacity_hold(state, run, request.census);
  return guard == Guard::Requests ? requests_hold(state, run) : gpu_turn_hold(state, run);
}

}  // namespace

bool stops_own_unit(const StopRequest& request) {
  return request.playbook == nullptr || std::ranges::any_of(request.playbook->steps, stops_node);
}

std::optional<Hold> hold_of(Guard guard, const State& state, const StopRequest& request,
                            const std::string& subject) {
  if (!state.nodes.contains(subject))
    return hold_if(subject == request.node, subject + " is not in the spec any more");
  const NodeState& node = state.nodes.at(subject);
  const bool is_own =
      subject == request.node && (request.run == nullptr || subject == request.run->node);
  switch (guard) {
    case Guard::Freeze:
      return freeze_hold(state, node.service);
    case Guard::Observe:
      return observe_hold(state, request, node.service);
    case Guard::Maintenance:  // a node that fails while its maintenance still waits is repaired
      return hold_if(node.work && (node.work->left || node.work->run ||
                                   request.initiator != Initiator::Repair),
                     subject + " is in maintenance");
    case Guard::Window:
      return window_hold(state, subject);
    case Guard::Taken:
      return hold_if(is_own && ((node.owner == Owner::Person && node.out_by.value == 0) ||
                                is_planned_stop(node) || node.stop),
                     "an operator has stopped it or taken charge of it");
    case Guard::Rollout:
      return hold_if(open_rollout(state, node.service) != nullptr || is_drilled(state, subject),
                     "a rollout or a drill is under way");
    case Guard::NotServing:
      return is_own ? not_serving_hold(state, request) : std::nullopt;
    case Guard::Obstacle:
      return obstacle_hold(state, request, subject);
    case Guard::NoTraffic:
      return hold_if(
          request.run == nullptr && cuts_answers(state, subject),
          "Fettle does not steer the traffic of " + subject + ", so a restart cuts its responses");
    case Guard::Panic:
      return subject == request.node && is_harmful_in_panic(request)
                 ? panic_hold(state, node.service)
                 : std::nullopt;
    case Guard::Drain:
    case Guard::Needed:
    case Guard::Capacity:
    case Guard::Requests:
    case Guard::GpuTurn:
      break;
  }
  return subject == request.node ? hold_of_step(guard, state, request) : std::nullopt;
}

}  // namespace fettle::core::stops
