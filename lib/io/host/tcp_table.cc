#include "io/host/tcp_table.h"

#include <arpa/inet.h>
#include <linux/inet_diag.h>
#include <linux/netlink.h>
#include <linux/sock_diag.h>
#include <netinet/tcp.h>
#include <sys/socket.h>

#include <algorithm>
#include <array>
#include <cstring>
#include <string_view>

#include "io/host/network_of.h"
#include "io/loop/descriptor.h"

namespace fettle::io {
namespace {

/// The value at `offset`; zero where `bytes` is too short.
template <typename T>
T value_at(std::string_view bytes, std::size_t offset) {
  T value{};
  if (offset + sizeof(T) <= bytes.size()) std::memcpy(&value, &bytes.at(offset), sizeof(T));
  return value;
}

/// Netlink pads messages and attributes to four bytes.
std::string_view after_padded(std::string_view bytes, std::size_t length) {
  return bytes.substr(std::min((length + 3) / 4 * 4, bytes.size()));
}

TcpConnection connection_in(std::string_view body) {
  const auto socket = value_at<inet_diag_msg>(body, 0);
  std::array<char, INET6_ADDRSTRLEN> text{};
  inet_ntop(socket.idiag_family, &socket.id.idiag_dst, text.data(), text.size());
  const std::string host = text.data();
  TcpConnection one;
  one.inode = socket.idiag_inode;
  one.remote_port = ntohs(socket.id.idiag_dport);
  one.remote = (socket.idiag_family == AF_INET6 ? "[" + host + "]:" : host + ":") +
               std::to_string(one.remote_port);
  one.local_port = ntohs(socket.id.idiag_sport);
  one.is_local =
      host.starts_with("127.") || std::ranges::equal(socket.id.idiag_src, socket.id.idiag_dst);
  one.is_open = socket.idiag_state == TCP_ESTABLISHED;
  one.listens = socket.idiag_state == TCP_LISTEN;
  if (one.listens) {
    inet_ntop(socket.idiag_family, &socket.id.idiag_src, text.data(), text.size());
    one.listens_at = text.data();
  }
  one.unread = socket.idiag_rqueue;
  for (body = after_padded(body, sizeof(socket)); !body.empty();) {
    const auto attribute = value_at<nlattr>(body, 0);
    if (attribute.nla_len < sizeof(nlattr) || attribute.nla_len > body.size()) break;
    if (attribute.nla_type == INET_DIAG_SKV6ONLY)
      one.only_ipv6 = value_at<std::uint8_t>(body, sizeof(nlattr)) != 0;
    if (attribute.nla_type == INET_DIAG_INFO) {
      // Offsets in the kernel's `tcp_info`, of which glibc declares only the beginning.
      constexpr std::size_t kLastSent = 44, kLastReceived = 52, kAcked = 120, kReceived = 128;
      constexpr std::size_t kLastAcked = 56, kRoundTrip = 68;
      const std::string_view info = body.substr(0, attribute.nla_len).substr(sizeof(nlattr));
      one.since_sent = std::chrono::milliseconds(value_at<std::uint32_t>(info, kLastSent));
      one.since_received = std::chrono::milliseconds(value_at<std::uint32_t>(info, kLastReceived));
      one.since_acked = std::chrono::milliseconds(value_at<std::uint32_t>(info, kLastAcked));
      one.round_trip = std::chrono::microseconds(value_at<std::uint32_t>(info, kRoundTrip));
      one.sent = value_at<std::uint64_t>(info, kAcked);
      one.received = value_at<std::uint64_t>(info, kReceived);
    }
    body = after_padded(body, attribute.nla_len);
  }
  return one;
}

Status visit_family(const Descriptor& kernel, std::uint8_t family, std::uint32_t states,
                    const std::function<void(const TcpConnection&)>& take) {
  struct {
    nlmsghdr header;
    inet_diag_req_v2 body;
  } request{};
  request.header.nlmsg_len = sizeof(request);
  request.header.nlmsg_type = SOCK_DIAG_BY_FAMILY;
  request.header.nlmsg_flags = NLM_F_REQUEST | NLM_F_DUMP;
  request.body.sdiag_family = family;
  request.body.sdiag_protocol = IPPROTO_TCP;
  request.body.idiag_ext = 1U << (INET_DIAG_INFO - 1U);
  request.body.idiag_states = states;
  if (send(kernel.get(), &request, sizeof(request), 0) < 0) return system_error("ask for sockets");
  constexpr std::size_t kDatagramMax = 32768;
  std::string buffer(kDatagramMax, '\0');
  for (;;) {
    const ssize_t size = recv(kernel.get(), buffer.data(), buffer.size(), 0);
    if (size <= 0) return system_error("read the kernel's table of sockets");
    for (std::string_view rest(buffer.data(), static_cast<std::size_t>(size)); !rest.empty();) {
      const auto header = value_at<nlmsghdr>(rest, 0);
      const bool whole = header.nlmsg_len >= sizeof(header) && header.nlmsg_len <= rest.size();
      const bool done = header.nlmsg_type == NLMSG_DONE;
      if (!whole || header.nlmsg_type == NLMSG_ERROR ||
          (done && value_at<int>(rest, sizeof(header)) < 0)) {
        return fail(Code::Io, "this kernel does not list its TCP sockets (module tcp_diag)");
      }
      if (done) return {};
      take(connection_in(rest.substr(0, header.nlmsg_len).substr(sizeof(header))));
      rest = after_padded(rest, header.nlmsg_len);
    }
  }
}

Status visit_in_states(int pid, std::uint32_t states,
                       const std::function<void(const TcpConnection&)>& take) {
  FETTLE_TRY(const Descriptor kernel,
             socket_in_network_of(pid, AF_NETLINK, SOCK_DGRAM, NETLINK_SOCK_DIAG));
  FETTLE_CHECK(visit_family(kernel, AF_INET, states, take));
  return visit_family(kernel, AF_INET6, states, take);
}

/// Where a connection to `ip` arrives, spelled as in `listens_at`.
std::string destination_of(const std::string& ip) {
  std::string plain = ip.substr(0, ip.find('%'));
  if (in6_addr bytes{}; inet_pton(AF_INET6, plain.c_str(), &bytes) == 1) {
    std::array<char, INET6_ADDRSTRLEN> text{};
    plain = inet_ntop(AF_INET6, &bytes, text.data(), text.size());
  }
  if (plain.starts_with("::ffff:") && plain.contains('.')) plain.erase(0, plain.rfind(':') + 1);
  if (plain == "0.0.0.0") return "127.0.0.1";
  return plain == "::" ? "::1" : plain;
}

}  // namespace

Status visit_tcp_connections(int pid, const std::function<void(const TcpConnection&)>& take) {
  constexpr std::uint32_t kStates =
      (1U << TCP_ESTABLISHED) | (1U << TCP_SYN_SENT) | (1U << TCP_CLOSE_WAIT) | (1U << TCP_LISTEN);
  return visit_in_states(pid, kStates, take);
}

Result<std::vector<TcpConnection>> tcp_listeners_at(std::uint16_t port) {
  std::vector<TcpConnection> listeners;
  const auto take = [&](const TcpConnection& one) {
    if (one.local_port == port) listeners.push_back(one);
  };
  FETTLE_CHECK(visit_in_states(0, 1U << TCP_LISTEN, take));
  return listeners;
}

std::set<std::uint64_t> listeners_reached(const std::vector<TcpConnection>& listeners,
                                          const std::string& ip) {
  using Hosts = std::vector<std::string>;
  const std::string to = destination_of(ip);
  const bool is_ipv6 = to.contains(':');
  const Hosts best_first =
      is_ipv6 ? Hosts{to, "::"} : Hosts{to, "::ffff:" + to, "0.0.0.0", "::ffff:0.0.0.0", "::"};
  std::set<std::uint64_t> inodes;
  for (const std::string& host : best_first) {
    for (const TcpConnection& one : listeners) {
      if (one.listens_at == host && (is_ipv6 || !one.only_ipv6)) inodes.insert(one.inode);
    }
    if (!inodes.empty()) break;
  }
  return inodes;
}

}  // namespace fettle::io
