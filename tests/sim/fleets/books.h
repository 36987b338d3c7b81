// Books: compares the figures of `fettle report` with the clients' own log.
#pragma once

#include "core/state/state.h"
#include "tests/sim/fleets/play.h"

namespace fettle::sim::fleets {

/// Once all requests have ended, and have had the time to be reported.
void check_books(Play& play, const core::State& state);

}  // namespace fettle::sim::fleets
