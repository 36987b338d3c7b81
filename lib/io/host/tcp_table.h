// The open TCP connections of a network namespace, as the kernel lists them by sock_diag(7).
#pragma once

#include <cstdint>
#include <functional>
#include <string>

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
};

/// Calls `take` for each socket that listens, is opening, open, or closed only by the peer. It
/// blocks.
/// `pid`: a process in that network namespace; 0: this one.
Status visit_tcp_connections(int pid, const std::function<void(const TcpConnection&)>& take);

}  // namespace fettle::io
