// What the state says of a service to the host of its gateway. Pure.
#pragma once

#include "core/model/spec/gateway_watch.h"
#include "core/state/state.h"

namespace fettle::core {

GatewayWatch gateway_watch(const State& state, const ServiceSpec& service);

}  // namespace fettle::core
