// Host extract: the part of the replicated state that one host needs while it has no leader. It is
// itself a State, of a cluster in which every other member is lost, so the host can run the usual
// engine on it (own_repair.h). It has the nodes that the host runs or probes, and what forbids
// their repair. It has no verdicts, receivers, tokens or inputs of playbooks. Pure.
#pragma once

#include <map>
#include <set>
#include <string>
#include <vector>

#include "core/state/state.h"

namespace fettle::core {

/// An extract has all nodes of its host, and at most so many of other hosts.
inline constexpr std::size_t kExtractOtherNodesMax = 1000;

/// By host. `now` is the engine time, which is later than State::now in an idle cluster.
std::map<std::string, State> extracts_for(const State& state, const std::set<std::string>& hosts,
                                          Time now);
/// By host, a number that changes with its extract. It is much cheaper to compute.
std::map<std::string, std::uint64_t> extract_digests(const State& state,
                                                     const std::set<std::string>& hosts);

}  // namespace fettle::core
