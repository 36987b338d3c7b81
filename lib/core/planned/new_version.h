// How a new version does, beside the old one: by the verdicts on the nodes that have it, and by
// what the hosts of its directors find in the requests of users (core/detect/versions.h). Pure.
#pragma once

#include <optional>
#include <string>
#include <vector>

#include "core/repair/limits.h"
#include "core/state/state.h"

namespace fettle::core {

/// Of a node that does not serve, this much later it is known whether its whole host is gone.
inline constexpr Duration kBlamedAfter = std::chrono::seconds(5);

/// When that speaks against the new version.
Time blamed_at(const State& state, const Rollout& rollout);

/// Why the new version is worse than the old one; empty: nothing shows that.
std::string why_worse(const State& state, const Rollout& rollout);
/// Enough requests show that it is not.
bool is_as_good(const State& state, const Rollout& rollout);

}  // namespace fettle::core
