// Shares: how much of its usual traffic a node gets during a weighted rollout. Pure.
#pragma once

#include <cstddef>
#include <cstdint>
#include <string>
#include <vector>

#include "core/state/state.h"

namespace fettle::core {

/// The new version's share of the requests at this step, in percent.
std::uint32_t share_at(const RolloutSpec& rollout, std::size_t step);
/// So many of the nodes can carry that share.
std::size_t needed_for(std::uint32_t share, std::size_t nodes);

std::vector<std::string> active_nodes(const State& state, const std::string& service);
struct Actives {
  std::size_t all = 0;
  std::size_t fresh = 0;  // of them: they have the new version, or get it now
};
Actives actives_of(const State& state, const Rollout& rollout);

/// Of its usual share of requests the node is to get so much now, in percent.
std::uint32_t wanted_share(const State& state, const std::string& node);

/// The smallest that one of its nodes would ever get.
std::uint32_t smallest_share(const RolloutSpec& rollout, std::size_t nodes);

}  // namespace fettle::core
