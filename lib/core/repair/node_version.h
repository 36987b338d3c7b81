// NodeVersion: what a rollout's new version means for the repair and the traffic of a node. Pure.
#pragma once

#include <optional>
#include <string>

#include "core/state/hold.h"
#include "core/state/state.h"

namespace fettle::core {

/// The node has a version that is being taken back: it helps out only where nobody else serves.
bool has_unwanted_version(const State& state, const std::string& node);

/// A run was stopped after it had changed the node's version, and before anybody saw how it does.
std::optional<Hold> unseen_version_hold(const State& state, const std::string& node);

/// The node does not serve, and its new version may be why: no playbook repairs it meanwhile. Its
/// host lives, it is not merely full, nobody works on it, and every node with the old version is
/// well.
bool may_be_of_version(const State& state, const std::string& node);

}  // namespace fettle::core
