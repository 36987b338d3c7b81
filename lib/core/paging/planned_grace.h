// Planned grace: an outage, or a trouble of Fettle's, that comes with a planned stop
// (health/planned_stops.h) is alerted only once it has lasted for kPlannedGrace. Pure.
#pragma once

#include "core/state/state.h"

namespace fettle::core {

/// No alert is sent before this for an incident without a node. Zero: it has no grace. kNever: it
/// only repeats that a node is stopped, or that the service serves again.
Time end_of_grace(const State& state, const Incident& incident);

}  // namespace fettle::core
