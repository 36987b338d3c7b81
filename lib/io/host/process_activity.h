// The input and output of a group of processes, from /proc and the kernel's table of TCP sockets.
// It blocks, so never call it on a loop.
#pragma once

#include <sys/types.h>

#include <cstdint>
#include <map>
#include <optional>
#include <set>
#include <string>
#include <vector>

#include "io/host/tcp_table.h"

namespace fettle::io {

/// A request on an outgoing TCP connection, to which nothing has come back.
struct AwaitedReply {
  std::string peer;  // TcpConnection::remote
  core::Time asked_at;
};

struct ProcessActivity {
  /// A sum that changes with each read or write of a file, pipe or log, and with TCP traffic.
  /// Nothing: it cannot be read, or a process is a client such as `docker`, whose work is done
  /// elsewhere.
  std::optional<std::uint64_t> io;
  bool owns_port = false;         // one of them listens at the node's port
  std::set<std::uint16_t> ports;  // at which they listen
  /// The newest for each port of a peer. Requests to one of these processes are left out.
  std::map<std::uint16_t, AwaitedReply> awaited;
  /// The same for any open connection that has sent something, whatever has come back.
  std::map<std::uint16_t, core::Time> called_at;

  // Since the previous reading, as in core::ProcessSample.
  std::uint64_t loaded_bytes = 0;
  std::uint64_t client_bytes = 0;
  std::uint64_t new_clients = 0;
};

class ActivityReader {
 public:
  /// `port` is the node's own. Connections to it are left out of `io`, because probes make them.
  /// `container_main`: the first process of a container that they wrap and include; else 0.
  ProcessActivity read(const std::vector<pid_t>& pids, std::uint16_t port, pid_t container_main);

 private:
  struct Seen {
    std::uint64_t received = 0;          // bytes
    std::optional<core::Time> asked_at;  // of the first request since those, if it is certain
  };

  void add_traffic(const std::vector<TcpConnection>& sockets, ProcessActivity& activity);

  std::map<std::uint64_t, Seen> seen_;       // by the inode of an open connection
  std::optional<std::uint64_t> read_bytes_;  // nothing: there was no reading yet
};

}  // namespace fettle::io
