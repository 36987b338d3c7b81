// The alerts that a receiver should list as firing, for one that forgets them when it restarts.
// They are read from the state, so a new leader knows them too, and nothing enters the log. Pure.
#pragma once

#include <cstddef>
#include <string>
#include <vector>

#include "core/state/state.h"

namespace fettle::core {

/// Each costs a pass over the nodes, on the group loop.
inline constexpr std::size_t kFiringAlertsMax = 100;

/// The alerts of the route and its escalation that went to `receiver` and were not resolved since,
/// oldest first, with their present text and severity. Left out: those with a message in the
/// outbox, and those whose open incidents are all silenced or in an operator's hands.
std::vector<Alert> firing_alerts(const State& state, const std::string& receiver);

}  // namespace fettle::core
