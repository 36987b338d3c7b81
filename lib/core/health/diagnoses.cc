#include "core/health/diagnoses.h"

#include <algorithm>
#include <utility>

#include "core/health/incidents.h"
#include "core/health/liveness.h"
#include "core/health/part_reports.h"
#include "core/health/planned_stops.h"

namespace fettle::core {
namespace {

Diagnosis best_of_observers(const State& state, const std::string& name) {
  const NodeState& node = state.nodes.at(name);
  // A restart makes probes fail too, with errors that explain nothing.
  const bool takes_response =
      !(is_bad(node.verdict) && is_death(node.cause)) && !is_being_restarted(state, name);
  // The logs of the other parts show only what has followed.
  const PartSpec* part = failed_part(state, *spec_of(state, name));
  Diagnosis best;
  for (const auto& [observer, held] : node.opinions) {
    if (part != nullptr && observer != part->host) continue;
    Diagnosis found = held.diagnosis;
    if (!takes_response) {
      if (found.source == Diagnosis::Source::Response)
        found = {.ending = found.ending, .changes = found.changes};
      found.probe_error.clear();
    }
    if (state.level >= kGateDiagnosis) {
      best = combined(best, found);
    } else if (found.rank() > best.rank()) {
      best = std::move(found);
    }
  }
  return best;
}

void keep_diagnosis(State& state, IncidentId id, const Diagnosis& found) {
  const Diagnosis& kept = std::as_const(state.incidents).at(id).diagnosis;
  const bool combines = state.level >= kGateDiagnosis;
  if (!combines && found.source != Diagnosis::Source::StartLog && found.rank() <= kept.rank())
    return;
  const Diagnosis best = combines ? combined(kept, found) : found;
  if (best == kept) return;
  state.incidents.at(id).diagnosis = best;
  if (!combines || !best.line.empty()) keep_evidence(state, id, "", {{"error", best.line + "\n"}});
}

bool is_searched(const State& state, const std::string& name) {
  const NodeState& node = state.nodes.at(name);
  return !is_planned_stop(node) && std::ranges::any_of(node.opinions, [&](const auto& held) {
    return held.second.diagnosis.is_pending && is_live(state, held.first);
  });
}

}  // namespace

bool needs_diagnosis(const State& state, const NodeState& node) {
  return state.level >= kGateDiagnosis && is_bad(node.verdict) && !is_planned_stop(node);
}

const Incident* standing_outage(const State& state, const std::string& service) {
  const auto id = state.outages.find(service);
  if (id == state.outages.end() || !state.incidents.contains(id->second)) return nullptr;
  const Incident& outage = state.incidents.at(id->second);
  return !outage.resolved_at && outage.verdict == Verdict::Down ? &outage : nullptr;
}

WallTime outage_began(const State& state, const std::string& service) {
  const Incident* outage = state.level < kGateDiagnosis ? nullptr : standing_outage(state, service);
  return outage == nullptr ? WallTime{} : outage->fault_at;
}

void update_diagnosis(Applying& ap, const std::string& name) {
  State& state = ap.state;
  if (state.level < kGateCauses) return;
  const NodeState& node = std::as_const(state.nodes).at(name);
  const bool has_fault = node.incident && is_bad(node.verdict);
  const bool explains_outage = state.level >= kGateDiagnosis && !is_planned_stop(node);
  const Incident* outage = explains_outage ? standing_outage(state, node.service) : nullptr;
  if (!has_fault && outage == nullptr) return;
  Diagnosis best = best_of_observers(state, name);
  if (has_fault) {
    keep_diagnosis(state, *node.incident, best);
    best = std::as_const(state.incidents).at(*node.incident).diagnosis;
  }
  if (outage != nullptr) keep_diagnosis(state, outage->id, best);
}

void follow_outage(Applying& ap, const std::string& service) {
  ap.watches_changed = true;
  if (standing_outage(ap.state, service) == nullptr) return;
  for (const NodeSpec& node : ap.service(service)->nodes) update_diagnosis(ap, node.name);
}

bool awaits_diagnosis(const State& state, const Incident& incident) {
  if (state.level < kGateDiagnosis || incident.page || incident.resolved_at ||
      state.now >= incident.since + kDiagnosisWithin)
    return false;
  if (const auto node = state.nodes.find(incident.node); node != state.nodes.end())
    return is_bad(node->second.verdict) && is_searched(state, incident.node);
  const ServiceSpec* service = find_service(state.spec, incident.service);
  return service != nullptr && standing_outage(state, incident.service) == &incident &&
         std::ranges::any_of(service->nodes,
                             [&](const NodeSpec& node) { return is_searched(state, node.name); });
}

}  // namespace fettle::core
