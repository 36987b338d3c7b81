#include "gateway/relay/source_address.h"

#include <net/if.h>
#include <netdb.h>
#include <sys/ioctl.h>

#include <array>
#include <fstream>
#include <ranges>

#include "core/model/ip_range.h"
#include "io/loop/descriptor.h"

namespace fettle::gateway {
namespace {

std::string ip_in(const sockaddr* address) {
  std::array<char, NI_MAXHOST> text{};
  const socklen_t size = address->sa_family == AF_INET ? sizeof(sockaddr_in) : sizeof(sockaddr_in6);
  getnameinfo(address, size, text.data(), text.size(), nullptr, 0, NI_NUMERICHOST);
  return text.data();
}

/// The gateway's unit forbids netlink, which getifaddrs() needs.
std::string any_own_ipv4() {
  constexpr std::size_t kInterfacesMax = 64;
  std::array<ifreq, kInterfacesMax> interfaces{};
  ifconf list{};
  list.ifc_len = sizeof interfaces;
  list.ifc_req = interfaces.data();
  const io::Descriptor asked(socket(AF_INET, SOCK_DGRAM | SOCK_CLOEXEC, 0));
  if (ioctl(asked.get(), SIOCGIFCONF, &list) != 0) list.ifc_len = 0;
  const std::size_t count = static_cast<std::size_t>(list.ifc_len) / sizeof(ifreq);
  for (const ifreq& one : interfaces | std::views::take(count)) {
    if (std::string ip = ip_in(&one.ifr_addr); !core::is_loopback(ip)) return ip;
  }
  return "127.0.0.2";
}

/// Empty: this host has no global one.
std::string any_own_ipv6() {
  constexpr std::size_t kDigits = 32, kGroupDigits = 4;
  std::ifstream list("/proc/self/net/if_inet6");
  std::string ip;
  std::string scope;
  for (std::string other; list >> ip >> other >> other >> scope >> other >> other;) {
    if (scope != "00" || ip.size() != kDigits) continue;
    for (std::size_t at = kDigits - kGroupDigits; at > 0; at -= kGroupDigits) ip.insert(at, ":");
    if (io::is_own(ip)) return ip;
  }
  return "";
}

}  // namespace

std::optional<io::SockAddress> source_for_remote_client(const std::string& reached,
                                                        const io::SockAddress& node) {
  if (!core::is_loopback(ip_in(node.raw()))) return std::nullopt;
  const bool is_ipv6 = node.storage.ss_family == AF_INET6;
  const bool fits = !reached.empty() && reached.contains(':') == is_ipv6 &&
                    !core::is_loopback(reached) && !core::is_in_range(reached, "fe80::/10");
  if (fits) return io::parse_numeric(reached, 0);
  return io::parse_numeric(is_ipv6 ? any_own_ipv6() : any_own_ipv4(), 0);
}

}  // namespace fettle::gateway
