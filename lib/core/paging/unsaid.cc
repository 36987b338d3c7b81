#include "core/paging/unsaid.h"

#include <algorithm>
#include <utility>

#include "core/health/diagnoses.h"
#include "core/health/quiet.h"
#include "core/health/serving.h"
#include "core/health/troubles.h"
#include "core/paging/bridged.h"
#include "core/paging/situation/cause_text.h"
#include "core/paging/page_needs.h"
#include "core/paging/run_notices.h"
#include "core/repair/limits.h"
#include "core/repair/menders.h"

namespace fettle::core {
namespace {

/// The incidents that people may have to be told of, those of the whole service first.
std::vector<IncidentId> incidents_of(const State& state, const std::string& service) {
  std::vector<IncidentId> found;
  const auto add = [&](const std::optional<IncidentId>& id) {
    if (id && state.incidents.contains(*id)) found.push_back(*id);
  };
  if (const auto at = state.outages.find(service); at != state.outages.end()) add(at->second);
  if (service == kOwnService) {
    for (const auto& [about, id] : state.troubles) add(id);
  }
  const ServiceSpec* spec = find_service(state.spec, service);
  if (spec == nullptr) return found;
  std::vector<std::pair<std::uint32_t, IncidentId>> places;
  for (const NodeRow& node : state.nodes.rows()) {
    const bool its = node.last_incident && node.service == service;
    if (its) places.emplace_back(node.place, *node.last_incident);
  }
  std::ranges::sort(places);
  for (const auto& [place, id] : places) add(id);
  return found;
}

/// The all-clear names the cause of a fault that Fettle repairs. A failed start may need an
/// operator.
bool has_new_cause(const State& state, const Incident& incident) {
  return !incident.resolved_at && !incident.node.empty() && has_untold_cause(incident) &&
         (incident.diagnosis.source == Diagnosis::Source::StartLog ||
          mender_of(state, incident) != Mender::Fettle);
}

}  // namespace

void add_unsaid(const State& state, const Incident& incident, bool few, Unsaid& unsaid) {
  const Need need = need_of(state, incident);
  if (need.at == kNever) return;
  const bool news =
      incident.page && (is_peoples_turn(state, incident) || has_new_text(state, incident) ||
                        has_new_cause(state, incident));
  if (!news && is_acknowledged(state, incident)) return;
  bool due = need.at <= state.now;
  if (incident.page) {
    const bool fell = few && !need.starting && fell_untold(state, incident);
    if (fell) unsaid.few.push_back(incident.id);
    const bool pause = incident.node.empty() && incident.resolved_at;  // of a crash loop
    const bool worse = is_worse_than_told(state, incident, need.worst);
    due = news || fell || (due && !pause && worse);
    if (due) unsaid.worse.push_back(incident.id);
  } else {
    const bool node = !incident.node.empty() && !need.starting;
    due = due || (few && node && !serves(state, incident.node));
    due = due && !awaits_diagnosis(state, incident);
    unsaid.fresh.push_back(incident.id);
  }
  const bool nobody = incident.node.empty() && incident.verdict == Verdict::Down;
  unsaid.due = unsaid.due || due;
  unsaid.at_once = unsaid.at_once || (due && nobody);
}

Unsaid unsaid_of(const State& state, const std::string& service) {
  Unsaid unsaid;
  const std::vector<IncidentId> ids = incidents_of(state, service);
  if (ids.empty() || bridged_until(state, service) > state.now) return unsaid;
  const bool few = serving_of(state, service).few();
  for (const IncidentId id : ids) add_unsaid(state, state.incidents.at(id), few, unsaid);
  return unsaid;
}

bool waits_for_others(State& state, const std::vector<std::string>& services) {
  const Time since = state.unsaid.try_emplace(services.front(), state.now).first->second;
  return state.now < since + state.spec.route.group_wait;
}

void forget_if_hushed(State& state, const IncidentRow& incident) {
  const bool stands = incident.paged && !incident.resolved;
  if (stands && is_hushed(state, incident.value())) state.incidents.at(incident.key).told = {};
}

}  // namespace fettle::core
