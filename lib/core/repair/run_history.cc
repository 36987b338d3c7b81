#include "core/repair/run_history.h"

#include <algorithm>
#include <optional>
#include <set>

#include "core/repair/menders.h"
#include "core/state/planned_facts.h"

namespace fettle::core {
namespace {

/// A failed built-in run. These repeat until one succeeds, so they leave the history first.
bool failed_reflex(const Run& run) {
  return run.state == RunState::Failed && is_builtin(run.origin);
}

/// It was to take its node out of traffic.
bool leaves(const Run& run) {
  return std::ranges::any_of(run.steps, [&](const StepProgress& step) {
    return step.means.does == Does::TakeOut && step.node == run.node;
  });
}

/// It took its node out, or tried to.
bool left(const Run& run) {
  return std::ranges::any_of(run.steps, [&](const StepProgress& step) {
    const bool tried = step.state == StepState::Succeeded || step.state == StepState::Failed;
    return step.means.does == Does::TakeOut && step.node == run.node && tried;
  });
}

/// Restarts of the run's node that a host refused, because an operator had stopped the unit.
std::size_t refused_restarts(const Run& run) {
  return std::size_t(std::ranges::count_if(run.steps, [&](const StepProgress& step) {
    return step.means.does == Does::Restart && step.node == run.node &&
           std::ranges::count(step.tasks, TaskState::Refused, &TaskProgress::state) > 0;
  }));
}

/// Fettle's own restarts that found every part of the run's node running again already.
std::size_t needless_restarts(const Run& run) {
  return std::size_t(std::ranges::count_if(run.steps, [&](const StepProgress& step) {
    return step.means.does == Does::Restart && step.node == run.node && !run.deliberate &&
           step.state == StepState::Succeeded && step.fresh > 0 && step.fresh >= step.act;
  }));
}

/// The sum of `count` over those of the runs that are still kept.
template <typename Count>
std::size_t sum_over(const State& state, const std::vector<RunId>& runs, Count count) {
  std::size_t sum = 0;
  for (const RunId id : runs) {
    const auto run = state.runs.find(id);
    if (run != state.runs.end()) sum += count(run->second);
  }
  return sum;
}

/// Ended runs that something open still goes by: what people are told of an incident, a drill, a
/// rollout, a message.
std::set<RunId> needed_runs(const State& state) {
  std::set<RunId> needed;
  for (const auto& [id, incident] : state.incidents) {
    if (incident.resolved_at) continue;
    if (const Run* repair = newest_repair(state, incident)) needed.insert(repair->id);
    if (incident.restarts == 0) continue;
    for (const RunId one : incident.runs) {
      if (state.runs.contains(one) && refused_restarts(state.runs.at(one)) > 0) needed.insert(one);
    }
  }
  for (const auto& [key, alert] : state.outbox) {
    if (!alert.page) needed.insert(alert.runs.begin(), alert.runs.end());
  }
  for (const auto& [service, rollout] : state.rollouts) {
    needed.insert(rollout.runs.begin(), rollout.runs.end());
  }
  if (const Drill* drill = open_drill(state)) {
    needed.insert(drill->run);
    if (!drill->incident || !state.incidents.contains(*drill->incident)) return needed;
    const Incident& its = state.incidents.at(*drill->incident);
    for (const auto* ids : {&its.runs, &its.earlier_runs}) needed.insert(ids->begin(), ids->end());
  }
  return needed;
}

}  // namespace

std::size_t restarts_of(const State& state, const Incident& incident) {
  const std::size_t refused = sum_over(state, incident.runs, refused_restarts);
  return incident.restarts - std::min<std::size_t>(refused, incident.restarts);
}

std::size_t idle_restarts_of(const State& state, const Incident& incident) {
  const auto idle = [](const Run& run) { return refused_restarts(run) + needless_restarts(run); };
  return sum_over(state, incident.earlier_runs, idle) + sum_over(state, incident.runs, idle);
}

bool was_stopped_by_operator(const State& state, const Incident& incident) {
  return newest_run(state, incident, [&](const Run& run) {
           return refused_restarts(run) > 0 && run.finished >= incident.turned;
         }) != nullptr;
}

bool has_tried_restart(const State& state, const Incident& incident) {
  if (state.level < kGateContainers) return incident.restarts > 0;
  const auto idle = [](const Run& run) { return refused_restarts(run) + needless_restarts(run); };
  // A node may fail again before its incident is resolved.
  const auto idle_before = [&](const Run& run) {
    return is_over(run.state) && run.finished < incident.turned ? idle(run) : 0;
  };
  return incident.restarts >
         sum_over(state, incident.earlier_runs, idle) + sum_over(state, incident.runs, idle_before);
}

void enter_run(State& state, const Run& run) {
  state.open.insert(run.id);
  state.open_at[run.node].insert(run.id);
  for (const StepProgress& step : run.steps) state.open_at[step.node].insert(run.id);
}

void leave_run(State& state, const Run& run) {
  state.open.erase(run.id);
  state.orphans.erase(run.id);
  const auto leave = [&](const std::string& node) {
    const auto found = state.open_at.find(node);
    if (found == state.open_at.end()) return;
    found->second.erase(run.id);
    if (found->second.empty()) state.open_at.erase(found);
  };
  leave(run.node);
  for (const StepProgress& step : run.steps) leave(step.node);
}

std::vector<RunId> open_runs_of(const State& state, const std::string& node) {
  std::vector<RunId> open;
  for (const Run& run : runs_at(state, node)) {
    if (concerns(run, node)) open.push_back(run.id);
  }
  return open;
}

void drop_old_runs(Applying& ap) {
  State& state = ap.state;
  const std::size_t kept = ap.bounds.runs;
  const std::uint64_t every = std::max<std::uint64_t>(1, kept / 10);  // each time is a long walk
  if (state.runs.size() <= kept || state.next_run % every != 0) return;
  std::optional<std::set<RunId>> needed;  // in a mass outage no run is old enough to ask for
  for (const bool any : {false, true}) {
    for (auto at = state.runs.begin(); at != state.runs.end() && state.runs.size() > kept;) {
      const Run& run = at->second;
      // No run is dropped by the entry that ended it: its events are still to be counted.
      const bool just_ended = failed_reflex(run)
                                  ? run.finished == state.now
                                  : run.finished + ap.bounds.ended_run_kept > state.now;
      const bool old = is_over(run.state) && !just_ended && (any || failed_reflex(run));
      if (old && !needed) needed = needed_runs(state);
      if (old && !needed->contains(run.id)) {
        at = state.runs.erase(at);
      } else {
        ++at;
      }
    }
  }
  if (!needed) return;
  std::set<std::uint64_t> used;
  for (const auto& [id, run] : state.runs) used.insert(run.steps_of);
  std::erase_if(state.playbooks, [&](const auto& one) { return !used.contains(one.first); });
}

void list_run(Applying& ap, const Run& run) {
  if (!run.incident) return;
  const State& state = ap.state;
  Incident& incident = ap.state.incidents.at(*run.incident);
  if (incident.runs.size() >= ap.bounds.incident_runs) {
    const auto dropped = std::ranges::find_if(incident.runs, [&](RunId earlier) {
      const auto old = state.runs.find(earlier);
      if (old == state.runs.end() || failed_reflex(old->second)) return true;
      return state.level >= kGateKeepTrying && old->second.origin == Origin::Repair &&
             has_failed(old->second.state) && refused_restarts(old->second) == 0;
    });
    if (dropped != incident.runs.end()) incident.runs.erase(dropped);
  }
  incident.runs.push_back(run.id);
  keep_outcome(ap.state, run);
}

void keep_outcome(State& state, const Run& run) {
  if (!run.incident || !state.incidents.contains(*run.incident)) return;
  Incident& incident = state.incidents.at(*run.incident);
  if (std::ranges::find(incident.runs, run.id) == incident.runs.end()) return;
  if (run.mode == Mode::Observe) {  // nothing was tried
    incident.observed.insert(run.playbook);
    return;
  }
  const std::string stopped = run.cancelled_by_person ? run.cancel_reason : "";
  Tried& tried = incident.tried[run.playbook];
  if (run.id >= tried.newest) {
    tried.newest = run.id;
    tried.stopped = stopped;
    tried.in_doubt = is_in_doubt(run);
  }
  if (run.state == RunState::Succeeded) {
    tried.succeeded = true;
    tried.left = left(run);
  }
  if (leaves(run) && run.id >= incident.isolation.newest) {
    incident.isolation = {.newest = run.id, .stopped = stopped};
  }
}

const Tried* tried_for(const State& state, const NodeState& node, const std::string& playbook) {
  if (!node.incident) return nullptr;
  const Incident& incident = state.incidents.at(*node.incident);
  const auto tried = incident.tried.find(playbook);
  return tried == incident.tried.end() ? nullptr : &tried->second;
}

bool is_in_doubt(const Run& run) {
  return std::ranges::any_of(run.steps, [](const StepProgress& step) {
    return std::ranges::any_of(step.tasks, [](const TaskProgress& part) {
      const bool unknown = part.state == TaskState::InDoubt || part.state == TaskState::Expired;
      return unknown && !part.task.idempotent;
    });
  });
}

}  // namespace fettle::core
