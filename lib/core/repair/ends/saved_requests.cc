#include "core/repair/ends/saved_requests.h"

namespace fettle::core {
namespace {

/// The node's open incident, or the one that has just ended: a saved stream may outlast it.
Incident* incident_for_saves(State& state, const std::string& service, const std::string& name) {
  const auto node = state.nodes.find(name);
  if (node == state.nodes.end() || node->second.service != service) return nullptr;
  const std::optional<IncidentId> id = node->second.last_incident;
  if (!id || !state.incidents.contains(*id)) return nullptr;
  Incident& incident = state.incidents.at(*id);
  return !incident.resolved_at || state.now < incident.relapse_until ? &incident : nullptr;
}

}  // namespace

void count_saves(Applying& ap, const std::string& service, const DirectorView& before,
                 const DirectorView& view) {
  // Without an earlier view it is not known what has been counted.
  if (ap.state.level < kGateGateway || before.at.ns == 0) return;
  for (const auto& [node, saves] : view.saved_at) {
    const auto known = before.saved_at.find(node);
    const Saves more = known == before.saved_at.end() ? saves : more_than(known->second, saves);
    if (more.all() == 0) continue;
    if (Incident* incident = incident_for_saves(ap.state, service, node)) incident->saved += more;
  }
  const Saves more = more_than(before.saved, view.saved);
  if (more.all() == 0) return;
  ap.happened({.kind = "requests.saved",
               .service = service,
               .value = std::to_string(more.all()),
               .reason = saved_text(more)});
}

}  // namespace fettle::core
