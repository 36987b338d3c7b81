// The cells of the stop table that the levels below kGateStopTable had, with their gaps and in
// their order. Their logs must replay, so nothing here changes.
#pragma once

#include <optional>
#include <string>

#include "core/repair/stops/may_stop.h"

namespace fettle::core::replay {

stops::Cells stop_cells(const State& state, const StopRequest& request);

/// start_obstacle() for the node that the current step of a planned restart is about to take out of
/// traffic or to stop. A rollout has none, since its change may be the remedy.
std::optional<std::string> obstacle_at_step(const State& state, const Run& run);

}  // namespace fettle::core::replay
