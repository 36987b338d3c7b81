// Preflight: could Fettle take a node out of traffic if it died now? A wrong socket, backend or
// server name must be known before the night it counts. Each service has at most one incident of
// the service `fettle` about it. A step of apply().
#pragma once

#include <string>

#include "core/state/applying.h"

namespace fettle::core {

/// A director that cannot be asked for this long is no restart any more.
inline constexpr Duration kAwayAfter = std::chrono::seconds(2);

/// Opens, changes or closes the incident of the service by what its directors show now.
void check_directors(Applying& ap, const std::string& service);

/// When a director that cannot be asked becomes an incident (kNever: none will).
Time preflight_due(const State& state);

}  // namespace fettle::core
