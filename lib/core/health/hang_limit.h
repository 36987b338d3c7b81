// Which row of kHangLimits applies to a node, by what its observers report. It explains the rules
// of health/hangs.h, and confirms no hang itself.
#pragma once

#include <optional>
#include <string>

#include "core/model/hang_limits.h"
#include "core/state/state.h"

namespace fettle::core {

/// The limit that the observers of its counters report, if that is not the spec's fixed one.
std::optional<AppliedLimit> reported_limit(const NodeState& node);
/// The row that has confirmed the node's hang, or else the one that would if it spun.
AppliedLimit hang_limit_of(const State& state, const std::string& name);

}  // namespace fettle::core
