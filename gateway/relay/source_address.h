// The address from which the gateway connects for a remote client, in an engine's place. Engines
// grant more to a peer on loopback, so that must be another address of this host.
#pragma once

#include <optional>
#include <string>

#include "io/net/address.h"

namespace fettle::gateway {

/// It is `reached`, the address that the client has used, if that fits `node`. Else it is any of
/// this host beyond loopback. Without one, IPv4 still has a loopback address that few lists name.
/// Nothing: the kernel chooses, because the node is not on loopback or IPv6 has no other address.
std::optional<io::SockAddress> source_for_remote_client(const std::string& reached,
                                                        const io::SockAddress& node);

}  // namespace fettle::gateway
