// Whether each guard of the stop table is in force. What that does to a stop is the table's matter.
// Pure.
#pragma once

#include <optional>

#include "core/repair/stops/may_stop.h"

namespace fettle::core::stops {

/// `subject` is the request's node, or another that would be stopped with it.
std::optional<Hold> hold_of(Guard guard, const State& state, const StopRequest& request,
                            const std::string& subject);

/// Some step stops or restarts the unit of the request's own node.
bool stops_own_unit(const StopRequest& request);

}  // namespace fettle::core::stops
