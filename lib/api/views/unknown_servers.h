// The servers of a load balancer that are no nodes, for `fettle status` and `fettle doctor`.
#pragma once

#include <string>

#include "core/state/state.h"

namespace fettle::api {

/// A sentence that names them. Empty: there are none, or the service takes them as its nodes.
std::string unknown_servers_of(const core::State& state, const core::ServiceSpec& service);

}  // namespace fettle::api
