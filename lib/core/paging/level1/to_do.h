// The end of an alert at level 1: what the operator is to do. Frozen (level1_text.h). Pure.
#pragma once

#include <string>
#include <vector>

#include "core/state/state.h"

namespace fettle::core::level1 {

/// `nodes`: those that the page tells of. ` To do: start chat-a again.`, or ` Nothing to do now:
/// the playbook `hang` restarts chat-a. You are paged again if that fails.`
std::string what_to_do(const State& state, const std::vector<std::string>& nodes);

}  // namespace fettle::core::level1
