// Observed: what each playbook in mode `observe` would have done, and how often the node was well
// soon without it. Whoever arms a playbook wants to know that first. Steps of apply().
#pragma once

#include <string>

#include "core/state/applying.h"

namespace fettle::core {

/// A node that is well within this time would not have needed the playbook.
inline constexpr Duration kWellAnyway = std::chrono::minutes(5);

/// The run only wrote down what its playbook would have done.
void note_observed(State& state, const Run& run);
/// The node is healthy.
void settle_observed(State& state, const std::string& node);
/// Forgets the playbooks that no longer observe.
void forget_observed(State& state);

}  // namespace fettle::core
