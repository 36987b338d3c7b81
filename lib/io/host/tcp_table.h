// The open TCP connections of a network namespace, as the kernel lists them by sock_diag(7).
#pragma once

#include <cstdint>
#include <functional>
#include <set>
#include <string>
#include <vector>

#include "base/result.h"
#include "core/model/time.h"

namespace fettle::io {

struct TcpConnection {
  std::uint64_t inode = 0;
  std::string remote;  // `10.0.0.1:80`, `[::1]:80`
  std::uint16_t local_port = 0;
  std::uint16_t remote_port = 0;
  bool is_local = false;  // the peer is in the same network namespace
  bool is_open = false;   // in both directions
  bool listens = false;
  std::string listens_at;  // a listener's numeric address, without the port
  bool only_ipv6 = false;  // a listener has IPV6_V6ONLY
  std::uint64_t sent = 0;  // bytes that the peer has acknowledged
  std::uint64_t received = 0;
  std::uint64_t unread = 0;  // received, and not yet read by the owner
  core::Duration since_sent{0};
  core::Duration since_received{0};  // or since it was opened, if nothing has come
  core::Duration since_acked{0};
  core::Duration round_trip{0};
};

/// Calls `take` for each socket that listens, is opening, open, or closed only by the peer. It
/// blocks.
/// `pid`: a process in that network namespace; 0: this one.
Status visit_tcp_connections(int pid, const std::function<void(const TcpConnection&)>& take);

/// The sockets that listen at `port` in this network namespace, at any address. It blocks.
Result<std::vector<TcpConnection>> tcp_listeners_at(std::uint16_t port);

/// The inodes of those that the kernel gives a connection to `ip`, a numeric address of this host.
/// There are several only with SO_REUSEPORT.
std::set<std::uint64_t> listeners_reached(const std::vector<TcpConnection>& listeners,
                                          const std::string& ip);

}  // namespace fettle::io
