// Diagnoses: a node's host is told of each fault and outage, and searches for the cause
// (daemon/work/cause_watcher.h). The incidents keep what the members find, and the first alert
// waits for that. Pure.
#pragma once

#include <string>

#include "core/state/applying.h"

namespace fettle::core {

/// The search delays a first alert by at most this.
inline constexpr Duration kDiagnosisWithin = std::chrono::seconds(10);

/// Watch::has_fault.
bool needs_diagnosis(const State& state, const NodeState& node);
/// Null: the service has no outage, or only some of its nodes are still down.
const Incident* standing_outage(const State& state, const std::string& service);
/// Watch::outage_at.
WallTime outage_began(const State& state, const std::string& service);

/// Gives the node's open incident, and its service's outage, the best diagnosis of its observers.
void update_diagnosis(Applying& ap, const std::string& name);

/// An outage has begun, or no longer stands as it did.
void follow_outage(Applying& ap, const std::string& service);

/// No alert has named the incident, and a host still searches for its cause.
bool awaits_diagnosis(const State& state, const Incident& incident);

}  // namespace fettle::core
