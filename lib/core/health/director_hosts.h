// Director hosts: which members steer the traffic of a service. Pure.
#pragma once

#include <string>
#include <vector>

#include "core/state/state.h"

namespace fettle::core {

/// The director hosts of a service: as the spec says, or every voter whose allow-list holds it;
/// none if the service has no traffic. An agent owns a director only if the spec names it: what it
/// says of itself gives it no word about traffic.
std::vector<std::string> director_hosts(const State& state, const ServiceSpec& service);

/// The host is one of the service's director hosts.
bool has_director(const State& state, const ServiceSpec& service, const std::string& host);

/// Its load balancer is the gateway, which gets its list from the spec before its next poll. So an
/// older view says nothing of a new or changed node.
bool writes_list(const State& state, const ServiceSpec& service);

}  // namespace fettle::core
