#include "io/net/lingering_port.h"

#include <format>
#include <fstream>
#include <limits>

namespace fettle::io {
namespace lingering {
namespace {

void set_option(const Descriptor& socket, int level, int option, int value) {
  setsockopt(socket.get(), level, option, &value, sizeof value);
}

std::uint16_t port_of(const SockAddress& at) {
  return ntohs(reinterpret_cast<const sockaddr_in*>(at.raw())->sin_port);  // the same in IPv6
}

/// As the kernel's tables have it: each 4 bytes as a number in hexadecimal.
std::string digits_of(const SockAddress& at) {
  if (at.storage.ss_family == AF_INET)
    return std::format("{:08X}", reinterpret_cast<const sockaddr_in*>(at.raw())->sin_addr.s_addr);
  std::string digits;
  for (const std::uint32_t word :
       reinterpret_cast<const sockaddr_in6*>(at.raw())->sin6_addr.s6_addr32)
    digits += std::format("{:08X}", word);
  return digits;
}

bool is_any(std::string_view digits) { return digits.find_first_not_of('0') == digits.npos; }

/// Also true if the table of that IP version cannot be read.
bool has_listener(const SockAddress& at) {
  const std::string own = digits_of(at);
  const std::string port = std::format(":{:04X}", port_of(at));
  for (const int family : {AF_INET, AF_INET6}) {
    const bool is_own_family = family == at.storage.ss_family;
    std::ifstream table(family == AF_INET ? "/proc/self/net/tcp" : "/proc/self/net/tcp6");
    if (!table && is_own_family) return true;
    std::string local;
    std::string state;
    // A table begins with its listeners, whose state is 0A.
    for (std::string other; table.ignore(std::numeric_limits<std::streamsize>::max(), '\n') &&
                            table >> other >> local >> other >> state && state == "0A";) {
      if (!local.ends_with(port)) continue;
      local.resize(local.size() - port.size());
      if (is_own_family ? is_any(own) || is_any(local) || local == own
                        : family == AF_INET6 && (is_any(local) || local.ends_with(own)))
        return true;
    }
  }
  return false;
}

/// At `[::]` it is not open, because end_sharing() would find no address left.
Descriptor bound_alone(const SockAddress& at) {
  if (at.storage.ss_family == AF_INET6 && is_any(digits_of(at))) return Descriptor();
  Descriptor made(socket(at.storage.ss_family, SOCK_STREAM | SOCK_CLOEXEC, 0));
  set_option(made, SOL_SOCKET, SO_REUSEADDR, 1);
  set_option(made, SOL_SOCKET, SO_REUSEPORT, 1);
  if (bind(made.get(), at.raw(), sizeof at.storage) != 0 || has_listener(at)) made.reset();
  return made;
}

/// The kernel remembers that a port may be shared, also after the option is cleared. It forgets
/// that when a socket without the option binds to that port at any other address.
bool end_sharing(const Descriptor& listener, std::uint16_t port) {
  set_option(listener, SOL_SOCKET, SO_REUSEPORT, 0);
  for (const char* ip : {"127.255.255.254", "::"}) {
    const SockAddress other = parse_numeric(ip, port).value();
    const Descriptor brief(socket(other.storage.ss_family, SOCK_STREAM | SOCK_CLOEXEC, 0));
    set_option(brief, IPPROTO_IPV6, IPV6_V6ONLY, 1);  // fails for IPv4
    if (bind(brief.get(), other.raw(), sizeof other.storage) == 0) return true;
  }
  return false;
}

}  // namespace
}  // namespace lingering

bool is_lingering_port(const SockAddress& at) { return lingering::bound_alone(at).get() >= 0; }

Descriptor take_lingering_port(const SockAddress& at, int backlog) {
  Descriptor made = lingering::bound_alone(at);
  if (listen(made.get(), backlog) != 0 || !lingering::end_sharing(made, lingering::port_of(at)))
    made.reset();
  return made;
}

}  // namespace fettle::io
