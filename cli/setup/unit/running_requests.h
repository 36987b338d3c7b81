// Tells from the kernel's TCP counters whether an engine has a request. It works for any engine,
// but does not see into a container's own network.
#pragma once

#include "cli/setup/unit/drop_in.h"
#include "io/host/tcp_table.h"

namespace fettle::cli::setup {

/// For the server's end of a connection: its client awaits a response, or is being sent one. Pure.
bool carries_request(const io::TcpConnection& connection);

/// At the clients' addresses or the engine's new one. False also if it is not known. It blocks.
bool has_running_request(const Move& move);

}  // namespace fettle::cli::setup
