// Below kGateSafeChecks the state does not name the node that first tries the agreement check, so
// it is derived each time. Stored logs need that rule.
#pragma once

#include <string>

#include "core/state/state.h"

namespace fettle::core::replay {

/// A request for log-probabilities has crashed engines, so one node tries it for all. If that one
/// fails, no other takes its place. A node whose canary rests cannot try. Empty: none can.
std::string first_to_ask(const State& state, const ServiceSpec& service);

}  // namespace fettle::core::replay
