#include "core/repair/triggers.h"

#include "core/health/observed.h"
#include "core/model/playbook_traits.h"
#include "core/repair/failures.h"
#include "core/repair/firings.h"
#include "core/repair/lasting_conditions.h"
#include "core/repair/limits.h"
#include "core/repair/matching.h"
#include "core/repair/observe_mode.h"
#include "core/repair/run_history.h"
#include "core/repair/rungs.h"
#include "core/repair/runs.h"
#include "core/repair/stops/may_stop.h"
#include "core/repair/stops/run_phases.h"
#include "core/repair/trace.h"
#include "core/repair/trigger_ladder.h"
#include "core/state/run_facts.h"
#include "core/state/time_words.h"

namespace fettle::core {
namespace triggers {
namespace {

/// Without sight of its process, a node has started if its port was closed before.
bool has_started(const State& state, NodeState& node, TriggerState& known) {
  constexpr Duration kProbesNoticeWithin = std::chrono::seconds(10);
  const bool is_new = std::exchange(known.life, node.start.life) != node.start.life;
  known.due =
      known.due ||
      (node.start.life != 0 ? is_new : node.verdict == Verdict::Down && is_death(node.cause));
  if (!known.due || node.verdict != Verdict::Healthy) return false;
  const Time sure_at =
      node.start.phase == NodeStart::Phase::New ? node.start.began + kProbesNoticeWithin : Time{};
  if (sure_at > state.now) node.weigh_at = std::min(node.weigh_at, sure_at);
  return sure_at <= state.now;
}

/// A condition that still holds is tried again after a failure, within `max_attempts`.
bool is_tried_again(const State& state, const PlaybookSpec& playbook, const TriggerState& known) {
  if (playbook.trigger.verdict != Trigger::When || playbook.limits.max_attempts == 0 ||
      !state.runs.contains(known.run))
    return false;
  const Run& run = state.runs.at(known.run);
  return is_over(run.state) && run.state != RunState::Succeeded && !run.cancelled_by_person &&
         !is_in_doubt(run);
}

/// The firing that waits for a run.
std::optional<Firing> pending(State& state, const std::string& name, const PlaybookSpec& playbook) {
  NodeState& node = state.nodes.at(name);
  TriggerState& known = node.triggers[playbook.name];
  const std::uint64_t digest = stable_hash(encode(playbook.trigger, kGateTriggers));
  if (known.digest != digest) known = {.digest = digest, .handled = state.wall};
  if (playbook.trigger.verdict == Trigger::Started) {
    return has_started(state, node, known) ? std::optional(Firing{state.wall, "it has started"})
                                           : std::nullopt;
  }
  std::optional<Firing> firing = newest_firing(state, name, playbook);
  if (playbook.trigger.verdict == Trigger::Schedule) {
    if (firing && firing->at > state.wall && state.level >= kGateStopTable) {
      node.weigh_at = std::min(
          node.weigh_at, state.now + std::chrono::milliseconds(firing->at.ms - state.wall.ms));
    } else if (firing && firing->at > known.handled) {
      known.handled = firing->at;
      known.due = true;
    }
    return known.due ? std::optional(Firing{known.handled,
                                            "its schedule is `" + playbook.trigger.schedule + "`"})
                     : std::nullopt;
  }
  if (!firing || (firing->at == known.handled && !is_tried_again(state, playbook, known)))
    return std::nullopt;
  if (!is_outranked(state, name, playbook, *firing)) return firing;
  known.handled = firing->at;
  known.outcome = "fired at " + to_string(firing->at) +
                  ", but a playbook with a higher priority took that line";
  return std::nullopt;
}

Initiator initiator_for(const PlaybookSpec& playbook) {
  return playbook.protective ? Initiator::Protective : Initiator::Trigger;
}

/// A protective playbook needs a process to stop. It must not start what somebody else has stopped.
std::optional<Hold> stopped_hold(const State& state, const std::string& name) {
  const NodeState& node = state.nodes.at(name);
  const auto will_stop = [&](const Run& run) {
    return run.initiator == Initiator::Protective &&
           (!has_tried_stop(run, name) || takes_capacity(run));
  };
  const auto starts = [](const Run& run) {
    const StepProgress* step = step_of(run);
    return step != nullptr && step->means.starts && step->attempt > 0;
  };
  const bool is_stopped = (node.halted && std::ranges::none_of(runs_at(state, name), starts)) ||
                          (is_planned_stop(node) && !node.planned_stop.starting);
  if (!is_stopped && std::ranges::none_of(runs_at(state, name), will_stop)) return std::nullopt;
  return Hold{.reason = "it is stopped already, or is being stopped"};
}

/// Ends the runs at the node without waiting for their acts: a start would take the whole load.
void make_way(Applying& ap, const std::string& name, const std::string& playbook) {
  const std::string why = "the protective playbook " + playbook + " comes first";
  for (const RunId id : open_runs_of(ap.state, name)) {
    const Run& run = std::as_const(ap.state).runs.at(id);
    const StepProgress* step = step_of(run);
    if (step == nullptr || is_builtin(run.origin) || acts_at_once(run)) continue;
    for (const TaskProgress& task : step->tasks) {
      if (task.state == TaskState::Open && step->means.starts && step->acts.empty())
        ap.effects.emplace_back(effect::Cancel{task.task.key, task.task.fence, why});
    }
    cancel_run(ap, id, why);
  }
}

/// A schedule, and a playbook that stops nodes, take a service's nodes in turn.
std::optional<Hold> turn_hold(const State& state, const std::string& name,
                              const PlaybookSpec& playbook) {
  const bool in_turn = playbook.trigger.verdict == Trigger::Schedule ||
                       std::ranges::any_of(playbook.steps, stops_node);
  for (const Run& run : open_runs(state)) {
    const bool is_own =
        run.playbook == playbook.name &&
        (run.node == name || (in_turn && run.service == state.nodes.at(name).service));
    const bool is_there =
        !is_passive(playbook) && (concerns(run, name) || (run.planned && run.node == name));
    if (is_own || is_there)
      return Hold{Rule::Concurrency, "run " + std::to_string(run.id.value) + " comes first"};
  }
  return std::nullopt;
}

/// A freeze is named first. Capacity comes last, because the run whose turn it is may free some.
std::optional<Hold> admission_hold(const State& state, const std::string& name,
                                   const PlaybookSpec& playbook) {
  if (auto hold = own_limits_hold(state, name, playbook)) return hold;
  const Ruling ruling =
      may_stop(state, {.initiator = initiator_for(playbook), .node = name, .playbook = &playbook});
  if (const Objection* freeze = ruling.of(Guard::Freeze)) return freeze->hold;
  if (auto hold = pace_hold(state, playbook, name)) return hold;
  if (auto hold = is_passive(playbook) ? std::nullopt : failure_hold(state, playbook, name))
    return hold;
  const Objection* objection = ruling.first();
  if (objection != nullptr && objection->guard != Guard::Capacity) return objection->hold;
  if (auto hold =
          playbook.protective ? stopped_hold(state, name) : turn_hold(state, name, playbook))
    return hold;
  return objection == nullptr ? std::nullopt : std::optional(objection->hold);
}

/// Programs and requests alone hold up no repair.
bool may_run_beside(const PlaybookSpec& playbook) {
  return std::ranges::none_of(playbook.steps, [](const StepSpec& step) {
    const Meaning& means = step.declared.means;
    return means.lowers || moves_traffic(means.does) || starts_node(step) || !step.node.empty();
  });
}

void fire(Applying& ap, const std::string& name, const PlaybookSpec& playbook,
          const Firing& firing) {
  NodeState& node = ap.state.nodes.at(name);
  TriggerState& known = node.triggers.at(playbook.name);
  const std::string fired = "fired at " + to_string(firing.at) + " (" + firing.reason + ")";
  if (const auto hold = admission_hold(ap.state, name, playbook)) {
    // Nobody is alerted of an intended stop, so the start that ends it must not be lost.
    const bool is_owed = node.intended_stop && std::ranges::any_of(playbook.steps, starts_node) &&
                         std::ranges::none_of(playbook.steps, stops_node);
    const bool skips = known.due && hold->rule != Rule::Concurrency && !is_owed;
    known.outcome =
        fired + (skips ? ", and was skipped: " : ", and was held back: ") + hold->reason;
    known.due = known.due && !skips;
    node.waits = node.waits || !skips;
    if (!skips) node.weigh_at = std::min(node.weigh_at, hold->until);
    return;
  }
  known.handled = firing.at;
  known.due = false;
  known.run = RunId{ap.state.next_run};
  known.outcome = fired + ": run " + std::to_string(known.run.value);
  RunOrder order{.playbook = as_trusted(ap.state, playbook, name),
                 .node = name,
                 .initiator = initiator_for(playbook),
                 .reason = firing.reason,
                 .beside = may_run_beside(playbook),
                 .values = firing.values};
  order.mode = only_observes(ap.state, node.service) ? Mode::Observe : order.playbook.mode;
  order.values["node.reason"] = firing.reason;
  // No incident would tell of its failure.
  if (playbook.on_failure.notify.empty())
    order.playbook.on_failure.notify = ap.state.spec.route.receiver;
  if (playbook.protective && order.mode == Mode::Enforce) make_way(ap, name, playbook.name);
  start_run(ap, std::move(order));
}

}  // namespace
}  // namespace triggers

void consider_triggers(Applying& ap, const std::string& name) {
  if (ap.state.level < kGateTriggers) return;
  std::set<std::string> present;
  for (const PlaybookSpec& playbook : ap.state.spec.playbooks) {
    const NodeState& node = ap.state.nodes.at(name);
    if (!is_event(playbook.trigger.verdict) || !is_for_service(playbook, node.service)) continue;
    present.insert(playbook.name);
    const auto firing = triggers::pending(ap.state, name, playbook);
    update_given_up(ap, name, playbook, firing);
    update_lasting_condition(ap, name, playbook);
    if (firing) triggers::fire(ap, name, playbook, *firing);
  }
  for (const auto& [playbook, known] : std::as_const(ap.state).nodes.at(name).triggers) {
    if (present.contains(playbook)) continue;
    forget_given_up(ap, name, playbook);
    forget_lasting_condition(ap, name, playbook);
  }
  std::erase_if(ap.state.nodes.at(name).triggers,
                [&](const auto& one) { return !present.contains(one.first); });
}

}  // namespace fettle::core
