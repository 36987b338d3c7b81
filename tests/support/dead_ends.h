// DeadEnds: the promise that a node which does not serve has a next act with its time, or else that
// an operator has been alerted that none will come. It is given the engine after each entry.
#pragma once

#include <algorithm>
#include <map>
#include <string>

#include "core/engine/engine.h"
#include "core/health/hangs.h"
#include "core/health/quiet.h"
#include "core/health/serving.h"
#include "core/health/standing.h"
#include "core/health/votes.h"
#include "core/paging/page_needs.h"
#include "core/repair/limits.h"
#include "core/repair/next/next_act.h"
#include "core/repair/next/restart_policy.h"
#include "core/repair/weigh.h"

namespace fettle::core {

class DeadEnds {
 public:
  /// How the promise is broken; empty: it is kept.
  std::string check(const Engine& engine) {
    const State& state = engine.state();
    const bool next_entry_decides = state.overdue || !state.queues.empty() || !state.tales.empty();
    if (state.level < kGateNoDeadEnd || next_entry_decides) return "";
    for (const auto& [name, node] : state.nodes) {
      const NextAct act = next_act(state, name);
      if (act.what != NextAct::What::Operator) left_since_.erase(name);
      const std::string broken = act.what == NextAct::What::Operator
                                     ? why_untold(state, name)
                                     : why_not_due(engine, name, act);
      if (!broken.empty()) return name + broken + ": " + act.text;
      if (const std::string stuck = why_stuck(state, name); !stuck.empty()) return name + stuck;
      if (const std::string late = why_given_up(state, name); !late.empty()) return name + late;
    }
    return "";
  }

 private:
  /// A rule waits for a member or a request that cannot come.
  static std::string why_stuck(const State& state, const std::string& name) {
    const NodeState& node = state.nodes.at(name);
    const ServiceSpec& service = *find_service(state.spec, node.service);
    if (state.level < kGateWhatIsLeft) return "";
    const Question health{FaultClass::Reachability, From::Each};
    if (!node.observers.empty() && quorum_of(state, service, node, health) > node.observers.size())
      return " has too few observers for any verdict";
    const bool hangs = node.verdict == Verdict::Down && node.proven &&
                       is_hung(state, service, name) && !witness_of(state, name).answers;
    if (!hangs) return "";
    const auto holds = why_not_restart(state, name);
    const auto limit = std::ranges::find(holds, Rule::MaxIsolated, &Hold::rule);
    return limit == holds.end() ? "" : " hangs, and is kept as capacity: " + limit->reason;
  }

  /// Restarts that have not helped go on, and no run waits for a start that is known to hang.
  static std::string why_given_up(const State& state, const std::string& name) {
    const NodeState& node = state.nodes.at(name);
    if (state.level < kGateKeepTrying || node.verdict != Verdict::Down || !node.incident) return "";
    for (const Run& run : runs_at(state, name)) {
      const StepProgress* step = step_of(run);
      const bool waits = run.origin == Origin::Repair && step != nullptr && step->acts.empty() &&
                         step->means.does == Does::Restart && step->attempt > 0 && !step->abandoned;
      if (waits && node.start.hangs && node.start.hangs_at > step->deadline - step->timeout)
        return " hangs in its start, and its restart still waits for it";
    }
    if (find_service(state.spec, node.service)->keep_trying &&
        why_no_own_restart(state, name) == NoRestart::DidNotHelp)
      return " is given up, although its service keeps trying";
    const auto repair = next_repair(state, name);
    if (!repair || repair->playbook.origin != Origin::Repair) return "";
    const bool urgent = node.cause == Outcome::Exited && !somebody_serves(state, node.service);
    const Time latest = state.now + std::chrono::minutes(urgent ? 5 : 60);
    for (const Hold& hold : repair->holds) {
      const bool pauses = hold.rule == Rule::BackOff || hold.rule == Rule::FailedBefore ||
                          hold.rule == Rule::Breaker;
      if (pauses && hold.until > latest) return " waits too long for a restart: " + hold.reason;
    }
    return "";
  }

  static std::string why_not_due(const Engine& engine, const std::string& name,
                                 const NextAct& act) {
    const State& state = engine.state();
    const NodeState& node = state.nodes.at(name);
    if (act.what == NextAct::What::Nothing) {
      const bool is_meant = kept_out_by_person(node) || node.intended_stop ||
                            node.cause == Outcome::Asleep ||
                            (is_planned_stop(node) && !node.planned_stop.starting);
      return is_unfit(node) && !is_meant ? " does not serve, and has no next act" : "";
    }
    if (act.at == kNever || act.text.empty()) return " has a next act without a time";
    // A wait ends by a host's report, and a run has timers of its own.
    const bool needs_timer =
        is_planned_stop(node) || (act.what != NextAct::What::Wait && ids_at(state, name).empty());
    const bool overslept = act.at > state.now && engine.next_wake() > act.at;
    return needs_timer && overslept ? " has a next act for which nothing wakes the engine" : "";
  }

  std::string why_untold(const State& state, const std::string& name) {
    constexpr Duration kRepairShowsWithin = std::chrono::minutes(2);
    const NodeState& node = state.nodes.at(name);
    const Incident& incident = state.incidents.at(node.incident.value());
    const RouteSpec& route = state.spec.route;
    if (route.receiver.empty() || is_hushed(state, incident) || incident.acknowledged) {
      left_since_.erase(name);
      return "";
    }
    const Time since = left_since_.try_emplace(name, state.now).first->second;
    const Time quiet = node.verdict == Verdict::Down ? Time{} : node.waits_until;
    const Time due = std::max({std::max(since, incident.since) +
                                   std::max<Duration>(route.warn_after, kTimeToAct),
                               quiet, node.start_until}) +
                     route.group_wait;
    if (state.now <= due) return "";
    if (!incident.page) return " is left to an operator, who was not alerted";
    const bool misled = is_bad(node.verdict) && incident.mender == Mender::Fettle;
    return misled && state.now > due + kRepairShowsWithin
               ? " is left to an operator, who last read that Fettle repairs it"
               : "";
  }

  std::map<std::string, Time> left_since_;  // by node: no act has been due since
};

}  // namespace fettle::core
