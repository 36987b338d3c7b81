#include "io/host/loopback_peer.h"

#include <linux/inet_diag.h>
#include <linux/netlink.h>
#include <linux/sock_diag.h>
#include <netinet/in.h>
#include <sys/socket.h>

#include <cstring>
#include <span>

#include "io/loop/descriptor.h"

namespace fettle::io {
namespace {

void copy_endpoint(const sockaddr_storage& from, std::span<__be32, 4> address, __be16& port) {
  if (from.ss_family == AF_INET) {
    const auto& four = reinterpret_cast<const sockaddr_in&>(from);
    address.front() = four.sin_addr.s_addr;
    port = four.sin_port;
    return;
  }
  const auto& six = reinterpret_cast<const sockaddr_in6&>(from);
  std::memcpy(address.data(), &six.sin6_addr, address.size_bytes());
  port = six.sin6_port;
}

}  // namespace

std::optional<uid_t> loopback_peer_user(int socket) {
  sockaddr_storage own{}, peer{};
  socklen_t own_size = sizeof own, peer_size = sizeof peer;
  if (getsockname(socket, reinterpret_cast<sockaddr*>(&own), &own_size) != 0 ||
      getpeername(socket, reinterpret_cast<sockaddr*>(&peer), &peer_size) != 0)
    return std::nullopt;
  struct {
    nlmsghdr header;
    inet_diag_req_v2 body;
  } request{};
  request.header.nlmsg_len = sizeof request;
  request.header.nlmsg_type = SOCK_DIAG_BY_FAMILY;
  request.header.nlmsg_flags = NLM_F_REQUEST;
  request.body.sdiag_family = static_cast<std::uint8_t>(peer.ss_family);
  request.body.sdiag_protocol = IPPROTO_TCP;
  inet_diag_sockid& wanted = request.body.id;
  copy_endpoint(peer, wanted.idiag_src, wanted.idiag_sport);
  copy_endpoint(own, wanted.idiag_dst, wanted.idiag_dport);
  wanted.idiag_cookie[0] = wanted.idiag_cookie[1] = INET_DIAG_NOCOOKIE;
  struct {
    nlmsghdr header;
    inet_diag_msg body;
  } reply{};
  // The kernel has queued its reply when send() returns.
  const Descriptor kernel(
      ::socket(AF_NETLINK, SOCK_DGRAM | SOCK_CLOEXEC | SOCK_NONBLOCK, NETLINK_SOCK_DIAG));
  if (send(kernel.get(), &request, sizeof request, 0) < 0 ||
      recv(kernel.get(), &reply, sizeof reply, 0) != static_cast<ssize_t>(sizeof reply) ||
      reply.header.nlmsg_type != SOCK_DIAG_BY_FAMILY)
    return std::nullopt;
  // A closed socket has no inode, and counts as root's. Without a match the kernel names a
  // listener.
  if (reply.body.idiag_inode == 0 || reply.body.id.idiag_dport != wanted.idiag_dport)
    return std::nullopt;
  return reply.body.idiag_uid;
}

}  // namespace fettle::io
