#include "core/paging/alert_subject.h"

#include <algorithm>
#include <functional>
#include <map>
#include <tuple>

#include "core/health/host_reports.h"
#include "core/health/incidents.h"
#include "core/paging/situation/situation.h"
#include "core/repair/menders.h"

namespace fettle::core {
namespace {

std::set<IncidentId> current_incidents(const State& state, const std::set<IncidentId>& page) {
  // A message waits `group_wait` after the crash that calls for it, and may then leave late.
  const Duration recent = state.spec.route.group_wait + std::chrono::seconds(1);
  std::set<IncidentId> current;
  std::set<IncidentId> loops;
  for (const IncidentId id : page) {
    const Incident& incident = state.incidents.at(id);
    const bool loop = crash_loop(incident);
    if (loop) loops.insert(id);
    if (!incident.resolved_at || (loop && state.now - incident.since <= recent)) current.insert(id);
  }
  return current.empty() ? loops : current;
}

/// The nodes of a service with an outage may be on other pages, and yet they are its cause.
void add_nodes_of(const State& state, const std::string& service, std::set<IncidentId>& ids) {
  for (const auto& [name, node] : state.nodes) {
    if (node.service == service && node.incident && !kept_out_by_person(node)) {
      ids.insert(*node.incident);
    }
  }
}

/// First what users feel, then what needs an operator, then the worse and the newer fault.
void sort_by_urgency(const State& state, AlertSubject& subject) {
  std::map<const Incident*, std::tuple<bool, Mender, bool, Verdict, bool, Time>> urgency;
  for (const Incident* one : subject.nodes) {
    const NodeState& node = state.nodes.at(one->node);
    urgency[one] = {!subject.is_down(one->service) && fails_users(state, one->node),
                    mender_of(state, *one),
                    needs_more_than_restart(node),
                    node.verdict,
                    crash_loop(*one),
                    one->since};
  }
  std::ranges::stable_sort(subject.nodes, std::greater{},
                           [&](const Incident* one) { return urgency.at(one); });
  std::ranges::stable_sort(subject.troubles, std::greater{}, &Incident::severity);
}

}  // namespace

bool AlertSubject::is_down(const std::string& service) const {
  return std::ranges::any_of(outages, [&](const Incident* one) {
    return one->service == service && one->verdict == Verdict::Down && !one->resolved_at;
  });
}

AlertSubject subject_of(const State& state, const std::set<IncidentId>& page) {
  AlertSubject subject;
  std::set<IncidentId> of_nodes;
  for (const IncidentId id : current_incidents(state, page)) {
    const Incident& incident = state.incidents.at(id);
    if (is_outage(state, incident)) {
      subject.outages.push_back(&incident);
      add_nodes_of(state, incident.service, of_nodes);
    } else if (incident.node.empty()) {
      subject.troubles.push_back(&incident);
    } else if (state.nodes.contains(incident.node)) {
      of_nodes.insert(id);
    }
  }
  for (const IncidentId id : of_nodes) subject.nodes.push_back(&state.incidents.at(id));
  sort_by_urgency(state, subject);
  return subject;
}

}  // namespace fettle::core
