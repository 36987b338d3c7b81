#include "core/health/planned_stops.h"

#include <algorithm>

#include "core/health/assignment.h"
#include "core/health/hangs.h"
#include "core/health/incidents.h"
#include "core/health/part_reports.h"
#include "core/health/votes.h"
#include "core/state/in_place.h"
#include "core/state/planned_facts.h"
#include "core/state/run_facts.h"

namespace fettle::core {
namespace {

/// What the node's hosts say together.
struct HostSigns {
  StopSign sign = StopSign::None;
  bool heard = false;
  bool sees_process = false;  // alive, or how it ended
};

HostSigns host_signs_of(const NodeState& node) {
  HostSigns all;
  for (const std::string& member : lookers_from(node, From::Host)) {
    const ClassOpinion* said = said_by(node, member, kProcess);
    if (said == nullptr) continue;
    all.heard = true;
    all.sign = std::max(all.sign, said->host.stop);
    all.sees_process = all.sees_process || said->grade != Verdict::Unknown;
  }
  return all;
}

constexpr bool is_operators_order(StopSign sign) {
  return sign == StopSign::Stopped || sign == StopSign::Paused;
}

constexpr bool explains_absence(StopSign sign) {
  return sign != StopSign::None && sign != StopSign::ByItself && sign != StopSign::Pending;
}

/// The step has begun, and may end or start the node's processes.
bool step_reaches(const State& state, const StepProgress& step, const NodeSpec& node) {
  if (step.attempt == 0 || (!step.means.lowers && !repairs(step.means))) return false;
  if (step.node == node.name) return true;
  const NodeSpec* other = spec_of(state, step.node);
  return other != nullptr && other->host == node.host &&
         (step.means.whole_host || other->unit == node.unit);
}

bool is_fettle_at_work(const State& state, const std::string& name) {
  const NodeSpec* spec = spec_of(state, name);
  if (spec == nullptr || is_drilled(state, name)) return true;
  const NodeState& node = state.nodes.at(name);
  if (node.halted || !node.parts.stopped.empty() || planned_work_at(state, name).value != 0)
    return true;
  return std::ranges::any_of(open_runs(state), [&](const Run& run) {
    return run.mode != Mode::Observe &&
           std::ranges::any_of(run.steps, [&](const StepProgress& step) {
             return step_reaches(state, step, *spec);
           });
  });
}

/// Waiting does not end it, and no stop or start causes it.
bool has_fault_of_its_own(const NodeState& node) {
  return node.cause == Outcome::WrongModel || node.cause == Outcome::Nonsense ||
         node.cause == Outcome::Differs || node.cause == Outcome::Asleep || node.start.hangs ||
         answer_to(node, kHardware).verdict == Verdict::Down;
}

/// The node had no fault before the sign came that the sign does not explain. `before`: the sign
/// until this entry.
bool may_be_planned(const State& state, const NodeState& node, StopSign before) {
  if (!node.incident || !is_bad(node.verdict)) return true;
  const StopSign sign = node.planned_stop.sign;
  if (sign == before || sign == StopSign::Awaited) return false;
  if (node.unfit_since.ns == 0) return is_operators_order(sign);  // it was only degraded
  const Incident& incident = state.incidents.at(*node.incident);
  return before != StopSign::ByItself && !is_slowness(incident.cause) &&
         state.now - incident.since <= kSignComesWithin;
}

/// Takes back what was counted of a fall that has turned out to be planned.
void withdraw_fall(Applying& ap, const std::string& name) {
  NodeState& node = ap.state.nodes.at(name);
  if (!node.incident) return;
  Incident& incident = ap.state.incidents.at(*node.incident);
  const bool fell = node.verdict == Verdict::Down;
  if (fell) {
    ap.state.panics[node.service].downs.erase(name);
    incident.falls = std::max(incident.falls, 1U) - 1;
    incident.crashes = std::min(incident.crashes, incident.falls);
    incident.planned = incident.planned || incident.falls == 0;
    node.relapses = 0;
    if (node.isolated_time >= node.verdict_at) node.isolated_time = Time{};
  }
  incident.fallen = false;
  node.incident.reset();
  node.waits_until = Time{};
  end_incident(ap, incident, name + " is " + planned_stop_in_words(node),
               incident.planned ? Duration{0} : kCalm);
}

/// A node that was stopped does not begin to start because its runtime does.
void follow_sign(const State& state, const ServiceSpec& service, PlannedStop& stop) {
  const bool order = is_operators_order(stop.sign);
  const bool starts = stop.sign == StopSign::Starting;
  if (!order && !starts && stop.cause != StopSign::None) return;
  if (order || stop.cause == StopSign::None) stop.cause = stop.sign;
  stop.starting = starts;
  const Duration patience = starts ? start_period_of(service) : Duration{0};
  stop.until = order ? kNever : state.now + std::max(patience, kPlannedGrace);
}

/// A node may serve and still be degraded by a warning, such as a script's or that of a full disk.
/// Its start explains that only until the probes have caught up, and not for all of `start_period`.
void shorten_finished_start(const State& state, NodeState& node, Verdict verdict) {
  PlannedStop& stop = node.planned_stop;
  const bool is_warned = node.cause_of.from == From::Host || node.cause == Outcome::Warned;
  const bool serves = verdict == Verdict::Degraded && is_warned && node.start.life != 0 &&
                      node.start.phase == NodeStart::Phase::Over;
  if (state.level >= kGateTriggers && stop.starting && serves)
    stop.until = std::min(stop.until, state.now + kPlannedGrace);
}

/// A worker's start explains neither the loss of the head's host, nor its own host's boot beside a
/// head that goes on.
bool is_host_of_part_to_blame(const State& state, const NodeState& node, const NodeSpec& spec) {
  if (!has_several_parts(state, spec) || is_operators_order(node.planned_stop.sign)) return false;
  const Time back_at = node.parts.back_at;
  const bool has_returned = back_at != Time{} && back_at > state.now - kPlannedGrace;
  return state.lost.contains(spec.host) || (has_returned && replaced_part(state, spec) != nullptr);
}

/// The head is starting, and a worker is left from the start before.
bool has_old_worker(const State& state, const NodeState& node, const NodeSpec& spec) {
  if (!has_several_parts(state, spec) || node.start.phase == NodeStart::Phase::Over) return false;
  return std::ranges::any_of(spec.parts, [&](const PartSpec& part) {
    const ClassOpinion* said = said_by(node, part.host, kProcess);
    return part.host != spec.host && said != nullptr && said->host.start.served;
  });
}

/// A rank can seldom rejoin, so a part that starts alone does not get the whole start period. An
/// operator gets some time to restart the others. A head that returns 503 has met its workers.
void shorten_start_of_one_part(const State& state, const ServiceSpec& service, NodeState& node,
                               const NodeSpec& spec) {
  constexpr Duration kAfterBoot = std::chrono::seconds(10);
  PlannedStop& stop = node.planned_stop;
  if (!stop.starting) return;
  if (replaced_part(state, spec) != nullptr) {
    stop.until = std::min(stop.until, state.now + kPlannedGrace);
  } else if (has_old_worker(state, node, spec)) {
    const bool is_ordered = is_operators_order(stop.cause);
    const bool loads =
        may_be_loading(state, node) || (is_ordered && node.start.advanced_at == kNever);
    const Duration patience = loads        ? std::max(start_period_of(service), kPlannedGrace)
                              : is_ordered ? kPlannedGrace
                                           : kAfterBoot;
    stop.until = std::max(node.start.began + patience, state.now + std::chrono::seconds(1));
  }
}

bool is_planned_no_more(const State& state, const NodeState& node, const HostSigns& signs) {
  const PlannedStop& stop = node.planned_stop;
  // A member that has started anew may not know why a container is missing.
  const bool stays_away = is_operators_order(stop.cause) && !stop.starting && !signs.sees_process;
  const bool withdrawn = signs.heard && signs.sign == StopSign::None && !stays_away;
  return withdrawn || signs.sign == StopSign::ByItself || stop.until <= state.now;
}

void end_planned_stop(const State& state, NodeState& node, Verdict verdict) {
  const bool returns = verdict == Verdict::Healthy && node.admin != Admin::InService;
  node.planned_stop = {.sign = node.planned_stop.sign,
                       .spent = true,
                       .until = returns ? state.now + kPlannedGrace : kNever};
}

/// Without an incident nobody would learn that a healthy node stays out of traffic.
void check_return(Applying& ap, const std::string& name, Verdict verdict) {
  NodeState& node = ap.state.nodes.at(name);
  if (node.planned_stop.until > ap.state.now) return;
  node.planned_stop.until = kNever;
  const bool kept_out = node.admin != Admin::InService && node.owner == Owner::Fettle &&
                        node.role == NodeRole::Active;
  if (kept_out && !node.incident && verdict == Verdict::Healthy) open_late_return(ap, name);
}

void begin_planned_stop(Applying& ap, const ServiceSpec& service, const std::string& name) {
  PlannedStop& stop = ap.state.nodes.at(name).planned_stop;
  follow_sign(ap.state, service, stop);
  stop.since = ap.state.wall;
  withdraw_fall(ap, name);
}

void begin_if_explained(Applying& ap, const ServiceSpec& service, const std::string& name,
                        StopSign before) {
  NodeState& node = ap.state.nodes.at(name);
  PlannedStop& stop = node.planned_stop;
  if (stop.spent || !explains_absence(stop.sign)) return;
  stop.spent = has_fault_of_its_own(node) || !may_be_planned(ap.state, node, before);
  if (!stop.spent) begin_planned_stop(ap, service, name);
}

/// While the node has no planned stop.
void watch_for_stop(Applying& ap, const std::string& name, Verdict verdict, bool passed) {
  PlannedStop& stop = ap.state.nodes.at(name).planned_stop;
  check_return(ap, name, verdict);
  if (stop.spent || !explains_absence(stop.sign)) return;
  // A runtime that goes away stops its containers only after that.
  const bool serves = verdict == Verdict::Healthy && passed && stop.sign != StopSign::RuntimeAway;
  stop.spent = serves || is_fettle_at_work(ap.state, name);
}

/// For the grace of the alerts that come with it (paging/planned_grace.h).
void note_change(Applying& ap, const std::string& name, const PlannedStop& before) {
  const NodeState& node = ap.state.nodes.at(name);
  const PlannedStop& stop = node.planned_stop;
  const auto has_come_or_gone = [&](StopSign sign) {
    return (stop.sign == sign) != (before.sign == sign);
  };
  if (stop.cause != before.cause || stop.starting != before.starting ||
      has_come_or_gone(StopSign::RuntimeAway)) {
    ap.state.planned_stops[node.service] = ap.state.now;
    ap.count_again(name);
  } else if (has_come_or_gone(StopSign::Awaited)) {
    ap.state.planned_stops.try_emplace(node.service);
  } else {
    return;
  }
  ap.touched.insert({node.service, std::string(kOwnService)});
}

}  // namespace

void update_planned_stop(Applying& ap, const ServiceSpec& service, const std::string& name,
                         Verdict verdict, bool passed, bool is_replaced) {
  if (ap.state.level < kGatePlannedStops) return;
  NodeState& node = ap.state.nodes.at(name);
  PlannedStop& stop = node.planned_stop;
  // The sign of the previous start may still stand, if no fettled ran between the two.
  if (ap.state.level >= kGateOrdinaryStarts && is_replaced && stop.sign == StopSign::Starting &&
      !is_planned_stop(node))
    stop.sign = StopSign::None;
  const PlannedStop before = stop;
  const HostSigns signs = host_signs_of(node);
  stop.sign = signs.sign;
  if (stop.sign != before.sign) stop.spent = false;
  const NodeSpec& spec = service.nodes.at(node.place);
  if (!is_planned_stop(node) && is_host_of_part_to_blame(ap.state, node, spec)) stop.spent = true;
  if (!is_planned_stop(node)) {
    watch_for_stop(ap, name, verdict, passed);
    if (is_bad(verdict)) begin_if_explained(ap, service, name, before.sign);
  } else {
    if (stop.sign != before.sign) follow_sign(ap.state, service, stop);
    const bool is_over = verdict == Verdict::Healthy || has_fault_of_its_own(node) ||
                         is_planned_no_more(ap.state, node, signs) ||
                         is_fettle_at_work(ap.state, name);
    if (is_over) end_planned_stop(ap.state, node, verdict);
  }
  shorten_finished_start(ap.state, node, verdict);
  shorten_start_of_one_part(ap.state, service, node, spec);
  if (is_planned_stop(node)) node.fault = {};  // how its process ended is no cause
  note_change(ap, name, before);
}

bool take_late_stop(Applying& ap, const std::string& name) {
  NodeState& node = ap.state.nodes.at(name);
  if (!node.incident || !is_bad(node.verdict) || !is_operators_order(node.planned_stop.sign))
    return false;
  if (is_drilled(ap.state, name)) return false;  // the host takes a drill's stop for an operator's
  const Incident& incident = ap.state.incidents.at(*node.incident);
  const bool is_new = incident.falls <= 1 && ap.state.now - incident.since <= kPlannedGrace;
  if (!is_new || is_slowness(incident.cause) || has_fault_of_its_own(node)) return false;
  const PlannedStop before = node.planned_stop;
  node.planned_stop.spent = false;
  begin_planned_stop(ap, *ap.service(node.service), name);
  note_change(ap, name, before);
  return true;
}

std::string planned_stop_in_words(const NodeState& node) {
  const bool starting = node.planned_stop.starting;
  switch (node.planned_stop.cause) {
    case StopSign::Stopped:
      return starting ? "starting after an operator's restart or deploy" : "stopped by an operator";
    case StopSign::Paused:
      return starting ? "starting after a pause" : "paused by an operator";
    case StopSign::RuntimeAway:
      return starting ? "starting after a restart of its container runtime"
                      : "waiting for its container runtime, which may be restarting";
    default:
      return starting ? "starting after a deploy or a boot" : "waiting for its start after a boot";
  }
}

std::string failing_script_in_words(const NodeState& node, std::uint32_t level) {
  constexpr Question kScripts{FaultClass::Quality, From::Host};
  if (level < kGateScriptsInStarts || !node.planned_stop.starting || node.cause_of != kScripts)
    return "";
  for (const std::string& member : lookers_from(node, From::Host)) {
    const ClassOpinion* said = said_by(node, member, kScripts);
    if (said != nullptr && !said->host.text.empty()) return "; " + said->host.text;
  }
  return "";
}

std::optional<Hold> pending_sign_hold(const State& state, const NodeState& node) {
  const Time until = node.verdict_at + kSignComesWithin;
  if (node.planned_stop.sign != StopSign::Pending || until <= state.now) return std::nullopt;
  return Hold{.rule = Rule::Person,
              .reason = "its host is checking whether an operator stopped it",
              .until = until};
}

bool is_near_planned_stop(const State& state, const std::string& service, Time at) {
  const auto newest = state.planned_stops.find(service);
  if (newest == state.planned_stops.end()) return false;
  if (newest->second.ns != 0 && at <= newest->second + kPlannedGrace) return true;
  return std::ranges::any_of(state.nodes, [&](const auto& entry) {
    const PlannedStop& stop = entry.second.planned_stop;
    return stop.sign == StopSign::Awaited && !stop.spent && entry.second.service == service;
  });
}

bool is_in_planned_restart(const State& state, const std::string& name) {
  const NodeState& node = state.nodes.at(name);
  if (is_restarting_in_place(state, name) || node.intended_stop) return true;
  if (state.level < kGateQuietChanges || !kept_out_by_person(node)) return false;
  const auto found =
      state.runs.find(node.out_by.value != 0 ? node.out_by : planned_work_at(state, name));
  if (found == state.runs.end()) return false;
  const Run& run = found->second;
  const auto is_rollout = [](const StepProgress& step) { return step.means.changes_version; };
  return run.planned && !is_over(run.state) && run.awaits == Awaits::Nothing &&
         std::ranges::none_of(run.steps, is_rollout);
}

}  // namespace fettle::core
