// What the group keeps of a host's view of its load balancer. Pure.
#pragma once

#include <string>

#include "core/state/state.h"

namespace fettle::core {

/// Only the nodes of the service, with short texts: the spec bounds its size, and not the host.
DirectorView bounded(const State& state, const std::string& host, const std::string& service,
                     DirectorView view);

}  // namespace fettle::core
