// Request counts: turns the running counts of each load balancer into a service's history, so that
// each request counts once however often it is reported. Steps of apply().
#pragma once

#include <cstdint>
#include <string>

#include "core/state/applying.h"

namespace fettle::core {

/// What a director's host has counted by now.
void take_asked(Applying& ap, const std::string& host, const std::string& service,
                const Asked& asked);

/// The requests that were last known to be open at the gateway on `host`, as losses. They enter the
/// history once that gateway is known to have crashed; until then it may only be cut off.
Tally cut_with_gateway(const History& history, const std::string& host);

}  // namespace fettle::core
