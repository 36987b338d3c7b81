// The end of an alert at levels 1 and 2: what the operator is to do. Frozen (released_text.h).
// Pure.
#pragma once

#include <string>
#include <vector>

#include "core/state/state.h"

namespace fettle::core::released {

/// `nodes`: those that the page tells of. ` To do: start chat-a again.`, or ` Nothing to do now:
/// the playbook `hang` restarts chat-a. You are paged again if that fails.`
std::string what_to_do(const State& state, const std::vector<std::string>& nodes);

}  // namespace fettle::core::released
