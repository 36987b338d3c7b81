// The input and output of a group of processes, from /proc and the kernel's table of TCP sockets.
// It blocks, so never call it on a loop.
#pragma once

#include <sys/types.h>

#include <cstdint>
#include <optional>
#include <vector>

namespace fettle::io {

struct ProcessActivity {
  /// A sum that changes with each read or write of a file, pipe or log, and with TCP traffic.
  /// Nothing: it cannot be read, or a process is a client such as `docker`, whose work is done
  /// elsewhere.
  std::optional<std::uint64_t> io;
  bool owns_port = false;  // one of them listens at the node's port
};

/// `port` is the node's own. Connections to it are left out, because probes make them.
/// `container_main`: the first process of a container that they wrap and include; else 0.
ProcessActivity read_activity(const std::vector<pid_t>& pids, std::uint16_t port,
                              pid_t container_main);

}  // namespace fettle::io
