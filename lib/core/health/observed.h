// Observed: what each playbook in mode `observe` would have done, and how often the node was well
// soon without it. Whoever arms a playbook wants to know that first. Also the diversions that
// a service in observe mode would have had. Steps of apply().
#pragma once

#include <string>

#include "core/state/applying.h"

namespace fettle::core {

/// A node that is well within this time would not have needed the playbook.
inline constexpr Duration kWellAnyway = std::chrono::minutes(5);

/// Among Incident::observed: a diversion was recorded. No playbook of a file can have this name.
inline constexpr const char* kWouldDivert = "builtin-divert";

/// The service is in observe mode (repair/observe_mode.h).
bool only_observes(const State& state, const std::string& service);

/// Keeps a diversion that would have ended now. Those of one service and one day (UTC) are the
/// timeline of one resolved incident, which alerts nobody; a full timeline begins another. Such
/// records take at most a fifth of Bounds::incidents, so they cannot displace all real incidents.
void record_diversion(Applying& ap, const std::string& node, const Diversion& one);
bool is_diversion_record(const Incident& incident);

/// The run only wrote down what its playbook would have done.
void note_observed(State& state, const Run& run);
/// The node is healthy.
void settle_observed(State& state, const std::string& node);
/// Forgets the playbooks that no longer observe.
void forget_observed(State& state);

}  // namespace fettle::core
