#include "core/paging/alert_task.h"

#include <algorithm>

#include "core/health/host_reports.h"
#include "core/health/incidents.h"
#include "core/health/outage_reports.h"
#include "core/health/outages.h"
#include "core/paging/situation/cause_text.h"
#include "core/paging/situation/situation.h"
#include "core/repair/menders.h"
#include "core/repair/next/next_act.h"
#include "core/state/hold.h"
#include "core/state/in_place.h"

namespace fettle::core {
namespace {

/// A restart that a freeze or a limit holds back for longer is not due.
constexpr Duration kRestartDueWithin = std::chrono::minutes(15);

bool outlasts_restarts(const State& state, const Incident& incident) {
  return diagnosis_of(state, incident).needs_operator() ||
         needs_more_than_restart(state.nodes.at(incident.node)) ||
         mender_of(state, incident) == Mender::Both;
}

/// A node that an operator keeps out of traffic uses up the limit, so the wait does not end by
/// itself.
bool waits_for_operator(const State& state, const std::string& service, const NextAct& next) {
  if (next.key != to_string(Rule::MaxIsolated) && next.key != to_string(Rule::MinHealthy))
    return false;
  return std::ranges::any_of(find_service(state.spec, service)->nodes, [&](const NodeSpec& peer) {
    return kept_out_by_person(state.nodes.at(peer.name));
  });
}

AlertTask task_for_node(const State& state, const Incident& incident) {
  using What = NextAct::What;
  const NodeState& node = state.nodes.at(incident.node);
  const NextAct next = next_act(state, incident.node);
  if (next.what == What::Operator) return AlertTask::Needed;
  if (crash_loop(incident) && has_advice(state, incident)) return AlertTask::Needed;
  if (next.what == What::Return) return AlertTask::Repairing;
  if (outlasts_restarts(state, incident) || waits_for_operator(state, node.service, next))
    return AlertTask::Needed;
  if (next.what == What::Nothing) return AlertTask::None;
  // An overload, or one long request, has only made it look stalled.
  if (is_slowness(incident.cause) && node.verdict != Verdict::Down &&
      !reported_outage_advice(state, incident.service).empty())
    return AlertTask::Needed;
  const bool is_due = next.at <= state.now + kRestartDueWithin &&
                      (next.what == What::Repair || waits_for_calm(state, incident));
  const bool is_stall = next.what == What::Wait && next.restarts;
  return is_due || is_stall || mender_of(state, incident) == Mender::Fettle ? AlertTask::Repairing
                                                                            : AlertTask::Needed;
}

/// The probes of all nodes pass, or planned work has stopped them.
AlertTask task_for_outage(const State& state, const Incident& outage) {
  if (outage.resolved_at || outage.verdict != Verdict::Down) return AlertTask::None;
  if (outage.diagnosis.needs_operator()) return AlertTask::Needed;
  const std::string& service = outage.service;
  const bool is_planned =
      is_gap_planned(state, service) && state.now < planned_gap_ends(state, service);
  const ServiceSpec* spec = find_service(state.spec, service);
  const bool restarts = spec != nullptr && next_act_without_fault(state, *spec).restarts;
  return is_planned || restarts ? AlertTask::Repairing : AlertTask::Needed;
}

}  // namespace

AlertTask task_of(const State& state, const AlertSubject& subject) {
  AlertTask task = AlertTask::Repairing;
  for (const Incident* one : subject.nodes) task = std::max(task, task_for_node(state, *one));
  for (const Incident* outage : subject.outages) {
    if (std::ranges::count(subject.nodes, outage->service, &Incident::service) == 0)
      task = std::max(task, task_for_outage(state, *outage));
  }
  for (const Incident* one : subject.troubles)
    task =
        std::max(task, one->severity == Severity::Critical ? AlertTask::Needed : AlertTask::None);
  const bool is_empty =
      subject.nodes.empty() && subject.outages.empty() && subject.troubles.empty();
  return is_empty ? AlertTask::None : task;
}

}  // namespace fettle::core
