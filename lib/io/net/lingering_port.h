// A server that sets SO_REUSEPORT and not SO_REUSEADDR, as whisper.cpp does, leaves connections in
// TIME_WAIT that keep other programs from its port for a minute. Only a socket with SO_REUSEPORT
// can bind there, but that would also share the port with a server that still listens.
#pragma once

#include "io/loop/descriptor.h"
#include "io/net/address.h"

namespace fettle::io {

/// Both are for an address at which an ordinary bind has failed. They read a table of the kernel.
/// True: nobody listens there, and take_lingering_port() may succeed.
bool is_lingering_port(const SockAddress& at);
/// A listening socket that no later one can join. It is not open if that cannot be had.
Descriptor take_lingering_port(const SockAddress& at, int backlog);

}  // namespace fettle::io
