// The guards of the stop table that protect a service's capacity and a node's running requests.
// Each is about the run's current step. Pure.
#pragma once

#include <optional>
#include <string>

#include "core/repair/limits.h"

namespace fettle::core::stops {

std::optional<Hold> capacity_hold(const State& state, const Run& run, const TakeCensus& census);
std::optional<Hold> requests_hold(const State& state, const Run& run);
std::optional<std::string> why_drain_failed(const State& state, const Run& run);
std::optional<std::string> why_needed_back(const State& state, const Run& run);

/// A planned run may stop the node without a drain: it has no `traffic`, or it is dead. A rollout
/// never may, since its new version must be verified before it gets requests.
bool may_stay_in_traffic(const State& state, const Run& run, const std::string& name);

}  // namespace fettle::core::stops
