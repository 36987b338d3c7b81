// When a node that still responds is restarted: what its host (detect/speed/) and the replicated
// engine (repair/slow_restart.h) share.
#pragma once

#include "core/model/time.h"

namespace fettle::core {

/// A node is restarted once it has been so many times slower than its baseline, for so long.
inline constexpr double kSlowRestartsAt = 5;
inline constexpr Duration kSlowRestartsAfter = std::chrono::minutes(2);
/// The least time between two such restarts of one node.
inline constexpr Duration kSlowRestartEvery = std::chrono::hours(24);

}  // namespace fettle::core
