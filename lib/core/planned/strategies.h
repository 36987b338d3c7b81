// Strategies: which nodes get the new version next, and who serves users meanwhile.
//
//   rolling     some nodes after the others; each serves again once it is healthy
//   blue_green  the standbys, while the others serve; then all change places in one step
//   weighted    as many nodes as the new version's share of the requests takes, and that share
//               grows step by step
//
// Roles and shares are data in the state. The directors follow them as they follow all that stands
// there (core/repair/weigh.h): whoever is to serve comes in before the others leave. Steps of
// apply(), and pure questions.
#pragma once

#include <cstdint>
#include <string>
#include <vector>

#include "core/state/applying.h"

namespace fettle::core {

/// Its nodes that do not have the new version yet, in the order in which they would get it.
std::vector<std::string> old_nodes(const State& state, const Rollout& rollout);
/// Those that get it before the next step.
std::vector<std::string> next_nodes(const State& state, const Rollout& rollout);
/// So many of these groups are changed at a time.
std::size_t at_once(const State& state, const Rollout& rollout, std::size_t groups);

/// Users get answers of the new version, so that it can be compared with the old one.
bool is_shown(const Rollout& rollout);
/// Nothing is left to do once next_nodes() have the new version.
bool is_last_step(const Rollout& rollout);
/// What keeps the next step from being taken though all of next_nodes() are changed; empty:
/// nothing.
std::string why_no_step(const State& state, const Rollout& rollout);
/// More users get the new version.
void take_step(Applying& ap, Rollout& rollout);
/// The nodes with the old version serve again where that takes no change of a node. False: those
/// with the new one have not left traffic yet.
bool old_ones_serve(Applying& ap, Rollout& rollout);

/// A rollout of the service has changed places for good, or until it goes back: the roles of its
/// nodes are not those of the files.
bool has_changed_places(const State& state, const std::string& service);

}  // namespace fettle::core
