// Sockets in the network namespace of another process, such as a container's.
#pragma once

#include "base/result.h"
#include "io/loop/descriptor.h"

namespace fettle::io {

/// As socket(2), in the network of `pid`; 0 is this process. It blocks. Another namespace needs
/// CAP_SYS_ADMIN.
Result<Descriptor> socket_in_network_of(int pid, int domain, int type, int protocol);

}  // namespace fettle::io
