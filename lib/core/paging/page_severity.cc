#include "core/paging/page_severity.h"

#include <string>

#include "core/health/incidents.h"
#include "core/health/serving.h"

namespace fettle::core {
namespace {

/// Of an incident without a node.
bool is_critical_trouble(const State& state, const Incident& incident) {
  if (!is_outage(state, incident)) return incident.severity == Severity::Critical;
  return !incident.resolved_at &&
         (incident.verdict == Verdict::Down || serving_of(state, incident.service).few());
}

/// Probes or requests have only waited there. If users suffer, the outage has its own incident.
bool has_only_waited(const State& state, const Incident& incident, const NodeState& node) {
  return state.level >= kGateNoHarm && incident.verdict != Verdict::Down &&
         node.waits_until.ns != 0;
}

}  // namespace

Severity severity_of(const State& state, const std::set<IncidentId>& page) {
  std::set<std::string> counted;  // services
  for (const IncidentId id : page) {
    const Incident& incident = state.incidents.at(id);
    if (incident.resolved_at && !crash_loop(incident)) continue;
    if (incident.node.empty() && is_critical_trouble(state, incident)) return Severity::Critical;
    const auto node = state.nodes.find(incident.node);
    if (node == state.nodes.end() || serves(state, incident.node)) continue;
    if (has_only_waited(state, incident, node->second)) continue;
    const bool hurts = node->second.verdict == Verdict::Down && gets_traffic(state, incident.node);
    const bool first = counted.insert(incident.service).second;
    if (hurts || (first && serving_of(state, incident.service).few())) return Severity::Critical;
  }
  return Severity::Warning;
}

}  // namespace fettle::core
