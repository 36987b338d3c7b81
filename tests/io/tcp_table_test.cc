// listeners_reached() against the kernel's own choice.
#include "io/host/tcp_table.h"

#include <gtest/gtest.h>
#include <poll.h>
#include <sys/stat.h>

#include "io/loop/descriptor.h"
#include "io/net/address.h"

namespace fettle::io::tcp_table_test {
namespace {

/// Listeners that share one port.
class SharedPort {
 public:
  bool add(const std::string& ip, int only_ipv6) {
    const SockAddress at = parse_numeric(ip, port_).value();
    const int fd = sockets_.emplace_back(socket(at.storage.ss_family, SOCK_STREAM, 0)).get();
    const int on = 1;
    setsockopt(fd, SOL_SOCKET, SO_REUSEPORT, &on, sizeof on);
    setsockopt(fd, IPPROTO_IPV6, IPV6_V6ONLY, &only_ipv6, sizeof only_ipv6);
    if (bind(fd, at.raw(), sizeof at.storage) != 0 || listen(fd, 1) != 0) return false;
    sockaddr_in6 bound{};
    socklen_t size = sizeof bound;
    getsockname(fd, reinterpret_cast<sockaddr*>(&bound), &size);
    port_ = ntohs(bound.sin6_port);
    return true;
  }

  void expect_choice_of_kernel() const {
    const auto all = tcp_listeners_at(port_).value();
    for (const char* ip :
         {"127.0.0.1", "127.0.0.2", "127.0.0.3", "0.0.0.0", "0:0::1", "::", "::ffff:127.0.0.2"}) {
      EXPECT_EQ(listeners_reached(all, ip), accepting(ip)) << ip << " among " << all.size();
    }
  }

 private:
  [[nodiscard]] std::set<std::uint64_t> accepting(const std::string& ip) const {
    const SockAddress to = parse_numeric(ip, port_).value();
    const Descriptor client(socket(to.storage.ss_family, SOCK_STREAM, 0));
    if (connect(client.get(), to.raw(), sizeof to.storage) != 0) return {};
    std::vector<pollfd> waits;
    waits.reserve(sockets_.size());
    for (const Descriptor& one : sockets_) waits.push_back({one.get(), POLLIN, 0});
    poll(waits.data(), waits.size(), 10'000);
    for (const pollfd& one : waits) {
      struct stat file{};
      if (one.revents == 0 || fstat(one.fd, &file) != 0) continue;
      const Descriptor accepted(accept(one.fd, nullptr, nullptr));
      return {file.st_ino};
    }
    return {};
  }

  std::uint16_t port_ = 0;
  std::vector<Descriptor> sockets_;
};

TEST(TcpTable, AnAddressReachesTheListenerThatTheKernelChooses) {
  for (const int only_ipv6 : {0, 1}) {
    SharedPort port;
    if (!port.add("::", only_ipv6)) GTEST_SKIP() << "this host has no IPv6";
    for (const char* ip : {"::ffff:127.0.0.2", "127.0.0.1", "0.0.0.0", "127.0.0.2", "::1"}) {
      if (!port.add(ip, 0)) GTEST_SKIP() << "this host cannot listen at " << ip;
      port.expect_choice_of_kernel();
    }
  }
}

}  // namespace
}  // namespace fettle::io::tcp_table_test
