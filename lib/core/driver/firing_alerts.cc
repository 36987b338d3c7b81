#include "core/driver/firing_alerts.h"

#include <algorithm>
#include <set>
#include <utility>

#include "core/health/quiet.h"
#include "core/paging/pages.h"

namespace fettle::core {

std::vector<Alert> firing_alerts(const State& state, const std::string& receiver) {
  std::set<std::pair<IncidentId, Purpose>> queued;
  for (const auto& [key, alert] : state.outbox) {
    if (alert.page) queued.emplace(*alert.page, alert.purpose);
  }
  const auto is_open = [&](IncidentId id) {
    const Incident& incident = state.incidents.at(id);
    return !incident.resolved_at && !is_hushed(state, incident);
  };
  std::vector<Alert> alerts;
  const auto add = [&](IncidentId page, Purpose purpose) {
    if (alerts.size() >= kFiringAlertsMax || queued.contains({page, purpose})) return;
    alerts.push_back(message_of(state, page, AlertStatus::Firing, purpose));
  };
  const RouteSpec& route = state.spec.route;
  for (const auto& [page, ids] : state.pages) {
    const Incident& first = state.incidents.at(page);
    if (first.resolved == first.firing || std::ranges::none_of(ids, is_open)) continue;
    if (route.receiver == receiver) add(page, Purpose::Tell);
    const bool escalated = first.escalated_at.ns != 0;
    if (escalated && route.escalate.receiver == receiver) add(page, Purpose::Escalate);
  }
  return alerts;
}

}  // namespace fettle::core
