// What the state says of a service to the host of its gateway. Pure.
#pragma once

#include "core/model/spec/gateway_watch.h"
#include "core/state/state.h"

namespace fettle::core {

GatewayWatch gateway_watch(const State& state, const ServiceSpec& service);

/// The node is out of traffic or stands by, and a gateway that the cluster cannot steer may use it.
/// An operator's order stands, and no response is better than a wrong one.
bool may_serve_while_out(const NodeState& node);

}  // namespace fettle::core
