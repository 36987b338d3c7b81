// Gateway traffic: one of a service's gateways is down, and others run. Its users are served only
// if their requests reappear at the others, as behind a floating address. Otherwise its downtime
// counts against availability, by its share of the requests, and the loss of its host is critical.
// The gateways' usual rates cover one period, so a request counts once also if users have moved.
// gateway_downtime.h covers the time in which all are down. Steps of apply().
#pragma once

#include <string>

#include "core/state/applying.h"

namespace fettle::core {

/// `more` requests have ended at the gateway on `host`.
void count_gateway_requests(Applying& ap, const std::string& service, const std::string& host,
                            std::uint64_t more);
void watch_gateway_traffic(Applying& ap, const ServiceSpec& service);
Time gateway_traffic_due(const State& state);

/// The reason of the incident about a lost member. It names the host's gateway.
std::string lost_host_text(const State& state, const std::string& host);

}  // namespace fettle::core
