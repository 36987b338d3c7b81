// End orders: a proven hang ends the node's requests, so that their clients can try again.
// Steps of apply().
//
// 1. The group names the nodes whose requests may be ended (DirectorWatch::hung).
// 2. A load balancer's host that has requests there offers a ticket (detect/ends/end_offers.h).
// 3. The group checks the rules again, and accepts the ticket. That is the order.
// 4. The host ends the requests, and reports how many.
//
// A ticket serves once, for a few seconds, and only in the process that made it. So neither a late
// order nor a replay of the log ends a request.
#pragma once

#include <cstdint>
#include <map>
#include <string>

#include "core/state/applying.h"

namespace fettle::core {

/// The requests of one node of a service are ended in this time, once at each load balancer.
inline constexpr Duration kEndsRequestsEvery = std::chrono::minutes(10);

/// DirectorWatch::hung for the load balancer on `host`.
std::map<std::string, std::uint64_t> hung_nodes_at(const State& state, const ServiceSpec& service,
                                                   const std::string& host);
/// Accepts the offers of a view that the state holds already, and records its results.
void take_hung_requests(Applying& ap, const ServiceSpec& service, const std::string& host,
                        const DirectorView& view);
/// When the next limit ends.
Time end_orders_due(const State& state);

}  // namespace fettle::core
