// systemd's file descriptor store holds a copy of each listening socket. So a port stays open
// through a crash or a restart, and its connections wait for the next process. A socket unit would
// need the addresses in advance, but they come from the spec. `fettle up` holds a queue
// in its place, in which the sockets wait as a message. Without either, nothing is stored.
#pragma once

#include <map>
#include <string>

#include "io/loop/descriptor.h"

namespace fettle::io {

/// Listening sockets on their way from one process to the next, by their `host:port`.
using OpenSockets = std::map<std::string, Descriptor>;

/// Those that the previous process of this service has stored.
OpenSockets take_stored_sockets();

/// systemd ignores a socket that it has already.
void store_socket(const std::string& listen, int socket);

/// Names the descriptor of that queue.
inline constexpr const char* kSocketQueueVariable = "FETTLE_SOCKET_QUEUE";
/// The sockets in it stay open while any process has it. It is not open after a failure.
Descriptor make_socket_queue();
/// Replaces all sockets in the queue, if this process has one. It takes the first 253.
void queue_sockets(const std::map<std::string, int>& sockets);

/// Closes the port at once, although systemd has a copy of the socket. systemd then drops that.
void close_port(int socket);

}  // namespace fettle::io
