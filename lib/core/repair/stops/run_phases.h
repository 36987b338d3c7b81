// Where a run stands between a node's drain, its stop, its start and its return. Pure.
#pragma once

#include <string>

#include "core/state/state.h"

namespace fettle::core {

/// The run took the node out of traffic, and did not put it back.
bool has_out(const Run& run, const std::string& node);
/// The run's step stops a node, or drains one for that.
bool leads_to_stop(const Run& run);
/// The run has tried to stop or to change the node.
bool has_tried_stop(const Run& run, const std::string& node);
/// The run has stopped a unit, and its step starts that again, or comes before that start and takes
/// no capacity.
bool owes_start(const State& state, const Run& run);

}  // namespace fettle::core
