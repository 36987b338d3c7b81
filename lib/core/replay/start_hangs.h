// Below kGateAssessment a host only reports that a start is idle or spins, and the cluster derives
// the hang. Stored logs, and clusters that still have a member of 0.7.0, need that rule.
#pragma once

#include "core/state/applying.h"

namespace fettle::core::replay {

/// `idle` and `spun`: as all hosts of the node report them in StartReport. `limits`: those that
/// apply to its start now.
void derive_start_hang(Applying& ap, NodeState& node, const StartLimits& limits, bool idle,
                       Duration spun);

}  // namespace fettle::core::replay
