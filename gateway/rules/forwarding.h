// Forwarding: what a request's head becomes on its way to a node. Pure.
#pragma once

#include "gateway/protocol/messages.h"
#include "gateway/rules/http.h"

namespace fettle::gateway {

/// Its `Origin` names its `Host`.
bool is_same_origin(const RequestHead& head);

/// Decides on `Host`, the forwarding headers, the source address and a WebSocket. `is_added`: the
/// gateway does not know the path. `service`: any of those at the request's listener.
void prepare_for_node(RequestHead& head, const ServiceConfig& service, bool is_added);

}  // namespace fettle::gateway
