// Matching: which playbooks of the files take a node as it is now, and in which order. Pure.
#pragma once

#include <string>
#include <vector>

#include "core/state/state.h"

namespace fettle::core {

/// Its trigger fits the node's verdict, whatever its conditions say.
bool takes(const PlaybookSpec& playbook, const NodeState& node);

/// It takes the node that it is for out of traffic.
bool isolates(const PlaybookSpec& playbook);

/// When the verdict will have stood for as long as the playbook wants.
Time stands_at(const PlaybookSpec& playbook, const NodeState& node);

/// The first of its conditions that does not hold for the node now, or null.
const std::string* unmet(const State& state, const std::string& node, const PlaybookSpec& playbook);

/// The highest priority first, then by file name, then by position. `acts`: not only observes.
std::vector<const PlaybookSpec*> matching(const State& state, const std::string& node, bool acts);

/// The playbook as far as it may go now: one that a drill has shown to fail asks first
/// (core/planned/drills.h).
PlaybookSpec as_trusted(const State& state, const PlaybookSpec& playbook, const std::string& node);

}  // namespace fettle::core
