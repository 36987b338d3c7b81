// How a new version does, beside the old one: by the verdicts on the nodes that have it, and by
// what the hosts of its directors find in the requests of users (core/versions.h). Pure.
#pragma once

#include <optional>
#include <string>
#include <vector>

#include "core/repair/limits.h"
#include "core/state/state.h"

namespace fettle::core {

/// Of a node that does not serve, this much later it is known whether its whole host is gone.
inline constexpr Duration kBlamedAfter = std::chrono::seconds(5);

/// The open rollout of the service, or null.
const Rollout* open_rollout(const State& state, const std::string& service);
/// The same rollout brought what runs at both, or none did.
bool have_same_version(const State& state, const std::string& a, const std::string& b);
/// The node has a version that is being taken back: it helps out only where nobody else serves.
bool has_unwanted_version(const State& state, const std::string& node);
/// The node has the version of an open rollout: how often it fails with that is no fault of its
/// own.
bool is_on_trial(const State& state, const std::string& node);
/// The rollout that keeps the node out of traffic: its version was worse, and could not be taken
/// back. Or null.
const Rollout* kept_out_by_rollout(const State& state, const std::string& node);
/// A run was stopped after it had changed the node's version, and before anybody saw how it does.
std::optional<Hold> unseen_version_hold(const State& state, const std::string& node);
/// The nodes that have its new version, or may have it.
std::vector<std::string> changed_nodes(const Rollout& rollout);

/// The node does not serve, and its new version may be why: no playbook repairs it meanwhile. Its
/// host lives, it is not merely full, nobody works on it, and every node with the old version is
/// well.
bool may_be_of_version(const State& state, const std::string& node);
/// When that speaks against the new version.
Time blamed_at(const State& state, const Rollout& rollout);

/// Why the new version is worse than the old one; empty: nothing shows that.
std::string why_worse(const State& state, const Rollout& rollout);
/// Enough requests show that it is not.
bool is_as_good(const State& state, const Rollout& rollout);

}  // namespace fettle::core
