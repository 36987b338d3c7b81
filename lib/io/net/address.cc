#include "io/net/address.h"

#include <arpa/inet.h>
#include <sys/socket.h>
#include <uv.h>

#include <array>

#include "io/loop/descriptor.h"

namespace fettle::io {

const sockaddr* SockAddress::raw() const { return reinterpret_cast<const sockaddr*>(&storage); }

std::optional<SockAddress> parse_numeric(const std::string& host, std::uint16_t port) {
  SockAddress address;
  auto* v4 = reinterpret_cast<sockaddr_in*>(&address.storage);
  if (uv_ip4_addr(host.c_str(), port, v4) == 0) return address;
  auto* v6 = reinterpret_cast<sockaddr_in6*>(&address.storage);
  if (uv_ip6_addr(host.c_str(), port, v6) == 0) return address;
  return std::nullopt;
}

std::string to_string(const SockAddress& address) {
  std::array<char, INET6_ADDRSTRLEN> text{};
  if (address.storage.ss_family == AF_INET6) {
    const auto* v6 = reinterpret_cast<const sockaddr_in6*>(&address.storage);
    uv_ip6_name(v6, text.data(), text.size());
    return "[" + std::string(text.data()) + "]:" + std::to_string(ntohs(v6->sin6_port));
  }
  const auto* v4 = reinterpret_cast<const sockaddr_in*>(&address.storage);
  uv_ip4_name(v4, text.data(), text.size());
  return std::string(text.data()) + ":" + std::to_string(ntohs(v4->sin_port));
}

bool is_own(const std::string& host) {
  const auto address = parse_numeric(host, 0);
  if (!address) return false;
  const bool v6 = address->storage.ss_family == AF_INET6;
  const Descriptor socket(::socket(address->storage.ss_family, SOCK_DGRAM | SOCK_CLOEXEC, 0));
  const socklen_t size = v6 ? sizeof(sockaddr_in6) : sizeof(sockaddr_in);
  return socket.get() >= 0 && bind(socket.get(), address->raw(), size) == 0;
}

}  // namespace fettle::io
