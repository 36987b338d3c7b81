#include "tests/sim/fleets/client_record.h"

#include <algorithm>

namespace fettle::sim::fleets {

void ClientRecord::served(const Request& request) {
  service_ = models_[request.model] = {.since = play_.clock.now()};
}

void ClientRecord::failed(const Request& request) {
  const Instant now = play_.clock.now();
  for (Spell* spell : {&service_, &models_[request.model]}) {
    if (!spell->failed.insert(request.id).second) continue;
    if (spell->failed.size() == 1) spell->first_failure = now;
    if (spell->failed.size() >= 3 && now - spell->first_failure > minutes(1))
      spell->due = std::min<Instant>(spell->due, now + seconds(10));
  }
}

void ClientRecord::delivered(const core::Alert& alert) {
  if (alert.status == core::AlertStatus::Resolved) {
    alerts_.erase(alert.page);
  } else if (alert.page) {
    alerts_[alert.page] = alert.severity;
  }
}

/// No open request has reached a node, and one has waited for 130 s beyond a start. A fatal request
/// does not count: it is kept from the nodes that are up, and one client is an outage only if none
/// is (docs/guide/alerting.md#outages).
bool ClientRecord::waits_too_long() const {
  const Scenario& scenario = play_.scenario;
  const Instant limit =
      play_.clock.now() - scenario.start_takes - scenario.load_takes - seconds(130);
  const auto has_node = [](const Play::Fate& fate) {
    return std::ranges::max(fate.connections) > 0;
  };
  const auto is_overdue = [&](const Request& request) {
    const Play::Fate& fate = play_.fates[request.id];
    return fate.open && fate.asked_at < limit && !request.fatal;
  };
  return service_.since < limit && std::ranges::any_of(scenario.requests, is_overdue) &&
         std::ranges::none_of(play_.fates, has_node);
}

void ClientRecord::check() {
  const Instant now = play_.clock.now();
  const auto is_critical = [](const auto& one) { return one.second == core::Severity::Critical; };
  service_.is_told = service_.is_told || std::ranges::any_of(alerts_, is_critical);
  // The requests for a dead model have waited at their node, with a warning, until its restart.
  const bool is_warned = play_.scenario.fault == Fault::DeadModel && !alerts_.empty();
  if (!service_.is_told && (now >= service_.due || (waits_too_long() && !is_warned)))
    play_.violate("told: the clients get nothing, and no critical alert is sent");
  for (auto& [model, spell] : models_) {
    spell.is_told = spell.is_told || !alerts_.empty();
    if (!spell.is_told && now >= spell.due)
      play_.violate("told: the clients of one model get only errors, and no alert is sent");
  }
}

}  // namespace fettle::sim::fleets
