// The open TCP connections of a network namespace, as the kernel lists them: of this one by
// sock_diag(7), and with less detail of another one by /proc/PID/net/tcp.
#pragma once

#include <cstdint>
#include <functional>
#include <optional>
#include <string>
#include <string_view>

#include "base/result.h"
#include "core/model/time.h"

namespace fettle::io {

struct TcpConnection {
  std::uint64_t inode = 0;
  std::string remote;  // `10.0.0.1:80`, `[::1]:80`
  std::uint16_t local_port = 0;
  bool listens = false;
  std::uint64_t sent = 0;  // bytes that the peer has acknowledged
  std::uint64_t received = 0;
  std::uint64_t unread = 0;  // received, and not yet read by the owner
  core::Duration since_sent{0};
  core::Duration since_received{0};
  /// False: `sent` and the times are not known, and `received` is 1 once any byte has come.
  bool measured = true;
};

/// Calls `take` for each socket that listens, is opening, open, or closed only by the peer. It
/// blocks.
Status visit_tcp_connections(const std::function<void(const TcpConnection&)>& take);
/// The same in the network namespace of a process.
Status visit_tcp_connections_of(int pid, const std::function<void(const TcpConnection&)>& take);
/// One line of /proc/PID/net/tcp or tcp6. Nothing: it is the heading, or a socket in another state.
std::optional<TcpConnection> parse_tcp_line(std::string_view line);

}  // namespace fettle::io
