// PlannedFacts: whether a rollout or a drill is open, and whether a node is in it. Only
// is_peoples() changes the state.
#pragma once

#include <string>
#include <vector>

#include "core/state/state.h"

namespace fettle::core {

/// The open rollout of the service, or null.
const Rollout* open_rollout(const State& state, const std::string& service);

/// The run is one of that rollout's.
bool is_of_rollout(const State& state, const Run& run);

/// The node has the rollout's version, or may have it.
bool has_it(const Rollout& rollout, const std::string& node);

/// The same rollout brought what runs at both, or none did.
bool have_same_version(const State& state, const std::string& a, const std::string& b);

/// The node has the version of an open rollout: how often it fails with that is no fault of its
/// own.
bool is_on_trial(const State& state, const std::string& node);

/// The rollout that keeps the node out of traffic: its version was worse, and could not be taken
/// back. Or null.
const Rollout* kept_out_by_rollout(const State& state, const std::string& node);

/// The nodes that have its new version, or may have it.
std::vector<std::string> changed_nodes(const Rollout& rollout);

/// A person decides about the node from here on: no rollout that kept it out puts it back.
void is_peoples(State& state, const std::string& node);

/// The drill that goes on, or null.
const Drill* open_drill(const State& state);

/// That drill is at this node.
bool is_drilled(const State& state, const std::string& node);

}  // namespace fettle::core
