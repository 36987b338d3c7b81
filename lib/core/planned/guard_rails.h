// GuardRails: where and when a drill may break a node, and what ends it at once. Pure.
#pragma once

#include <string>

#include "core/state/state.h"

namespace fettle::core {

/// The node that the drill breaks: the one that a person or the spec names, else the active one
/// that was broken least lately. Conflict, NotFound: why there is none.
Result<std::string> node_for(const State& state, const DrillSpec& drill, const std::string& asked);

/// Why none of the service may be broken now; empty: one may.
std::string why_no_drill(const State& state, const DrillSpec& drill, const std::string& node);

/// What ends the drill at once; empty: nothing does.
std::string touched_rail(const State& state, const Drill& drill);

}  // namespace fettle::core
