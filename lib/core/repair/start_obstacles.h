// Start obstacles: what would keep a running node from starting again, such as an updated driver or
// a deleted model. Hosts name them in their MemberReport. No planned restart or drill stops such
// a node. Pure.
#pragma once

#include <optional>
#include <string>

#include "core/state/state.h"

namespace fettle::core {

/// `chat-a might not start again: …`. Nothing: no obstacle is known, or the node is down and so has
/// nothing to lose.
std::optional<std::string> start_obstacle(const State& state, const std::string& node);

/// One alert text for all obstacles that the member reports; empty: it reports none.
std::string start_obstacle_alert(const State& state, const MemberFacts& member);

}  // namespace fettle::core
