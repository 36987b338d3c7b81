// Which user is at the other end of a TCP connection within this host.
#pragma once

#include <sys/types.h>

#include <optional>

namespace fettle::io {

/// The owner of the peer of the connected `socket`. Nothing: the peer has closed its socket, is in
/// another network, or the kernel does not say. One lookup in the kernel, which does not block.
std::optional<uid_t> loopback_peer_user(int socket);

}  // namespace fettle::io
