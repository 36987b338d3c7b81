// Failures: what earlier failed runs mean for the next one. A playbook pauses before it tries a
// node again, longer each time; one that failed on several nodes stops for the rest of the hour.
// Pure.
#pragma once

#include <optional>
#include <string>

#include "core/repair/limits.h"
#include "core/state/hold.h"

namespace fettle::core {

/// Failed runs on this many different nodes within kBreakerWindow stop a playbook.
inline constexpr std::size_t kBreakerNodes = 3;
inline constexpr Duration kBreakerWindow = std::chrono::hours(1);
/// The pause after a failed run; it doubles with each one on the same node.
inline constexpr Duration kFailurePause = std::chrono::seconds(30);
/// A built-in playbook never pauses longer than this.
inline constexpr Duration kBuiltinPauseMax = std::chrono::minutes(1);

/// Notes that the run failed now.
void note_failure(State& state, const Run& run);

/// Why earlier failures keep the playbook from starting on the node now, and until when.
std::optional<Hold> failure_hold(const State& state, const PlaybookSpec& playbook,
                                 const std::string& node);

/// The playbook is stopped after failures on several nodes, until then. A built-in one never is.
std::optional<Hold> breaker_hold(const State& state, const PlaybookSpec& playbook);

}  // namespace fettle::core
