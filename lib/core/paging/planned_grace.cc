#include "core/paging/planned_grace.h"

#include <algorithm>

#include "core/health/incidents.h"
#include "core/health/outages.h"
#include "core/health/planned_stops.h"
#include "core/repair/limits.h"
#include "core/repair/parts.h"
#include "core/state/maintained_hosts.h"
#include "core/state/report_codec.h"

namespace fettle::core {
namespace {

/// The member could not restart the node's container, because that or its runtime is not there.
bool lacks_stopped_container(const State& state, const Concern& about) {
  return std::ranges::any_of(state.nodes, [&](const auto& entry) {
    const bool is_planned = is_planned_stop(entry.second) || is_on_quiet_host(state, entry.first);
    const NodeSpec* spec = is_planned ? spec_of(state, entry.first) : nullptr;
    return spec != nullptr && std::ranges::any_of(parts_of(*spec), [&](const PartSpec& part) {
             return about_problem(part.host, {HostProblem::Kind::Container, part.unit}) == about;
           });
  });
}

Time grace_of_trouble(const State& state, const Concern& about, const Incident& incident) {
  if (about.trouble == Trouble::Lacks) {
    return lacks_stopped_container(state, about) ? kNever : Time{};
  }
  const auto node = state.nodes.find(about.node);
  const bool has_node = node != state.nodes.end();
  const bool follows = about.trouble == Trouble::Blind || about.trouble == Trouble::Diverted;
  if (follows && has_node && is_planned_stop(node->second)) return kNever;
  const std::string& service = has_node ? node->second.service : about.service;
  if (!is_near_planned_stop(state, service, incident.since)) return Time{};
  // A load balancer has been away for a while when that becomes critical.
  const Duration before = incident.severity == Severity::Critical ? kDirectorsAway : Duration{0};
  return incident.since + (kPlannedGrace - before);
}

}  // namespace

Time end_of_grace(const State& state, const Incident& incident) {
  const bool has_plans = !state.planned_stops.empty() || !state.maintained.empty();
  if (!has_plans || !incident.node.empty() || incident.page) return Time{};
  if (is_outage(state, incident)) {
    if (!incident.planned) return Time{};
    return incident.verdict == Verdict::Down
               ? std::min(incident.since + kPlannedGrace, planned_gap_ends(state, incident.service))
               : kNever;
  }
  const auto trouble =
      std::ranges::find(state.troubles, incident.id, [](const auto& one) { return one.second; });
  return trouble == state.troubles.end() ? Time{}
                                         : grace_of_trouble(state, trouble->first, incident);
}

}  // namespace fettle::core
