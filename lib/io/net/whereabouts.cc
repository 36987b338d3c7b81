#include "io/net/whereabouts.h"

#include <netdb.h>

#include <array>
#include <memory>
#include <mutex>

#include "core/model/ip_range.h"
#include "io/loop/blocking_call.h"
#include "io/loop/descriptor.h"
#include "io/loop/loop.h"
#include "io/loop/timer.h"
#include "io/net/address.h"

namespace fettle::io {
namespace {

std::string numeric_host(const sockaddr* address, socklen_t size) {
  std::array<char, NI_MAXHOST> text{};
  const int failed =
      getnameinfo(address, size, text.data(), NI_MAXHOST, nullptr, 0, NI_NUMERICHOST);
  return failed == 0 ? text.data() : "";
}

std::vector<std::string> look_up_name(const std::string& name) {
  addrinfo hints{};
  hints.ai_socktype = SOCK_STREAM;
  addrinfo* first = nullptr;
  if (getaddrinfo(name.c_str(), nullptr, &hints, &first) != 0) return {};
  std::vector<std::string> all;
  for (const addrinfo* one = first; one != nullptr; one = one->ai_next) {
    std::string ip = numeric_host(one->ai_addr, one->ai_addrlen);
    if (!ip.empty()) all.push_back(std::move(ip));
  }
  freeaddrinfo(first);
  return all;
}

}  // namespace

std::map<std::string, std::vector<std::string>> look_up_names(const std::set<std::string>& names) {
  constexpr core::Duration kWithin = std::chrono::seconds(2);
  struct Results {
    std::mutex mutex;
    std::map<std::string, std::vector<std::string>> addresses;
    bool wanted = true;
  };
  const auto results = std::make_shared<Results>();
  const auto look_up_all = [results, names] {
    for (const std::string& name : names) {
      std::vector<std::string> ips = look_up_name(name);
      const std::scoped_lock lock(results->mutex);
      if (!results->wanted) return;
      results->addresses[name] = std::move(ips);
    }
  };
  Loop loop;
  Timer limit(loop);
  BlockingCall call(loop, "look_up_names");
  limit.start(kWithin, [&] { loop.stop(); });
  if (call.start(look_up_all, [&] { loop.stop(); })) loop.run();
  const std::scoped_lock lock(results->mutex);
  results->wanted = false;
  return results->addresses;
}

/// The kernel sends to an address of this host from that very address.
bool is_here(const std::string& ip) {
  const auto to = parse_numeric(ip, 1);
  if (!to) return false;
  if (core::is_loopback(ip) || ip.find_first_not_of("0.:") == std::string::npos) return true;
  const Descriptor probe(socket(to->storage.ss_family, SOCK_DGRAM | SOCK_CLOEXEC, 0));
  sockaddr_storage from{};
  auto* raw = reinterpret_cast<sockaddr*>(&from);
  socklen_t size = sizeof from;
  if (connect(probe.get(), to->raw(), size) != 0 || getsockname(probe.get(), raw, &size) != 0) {
    return false;
  }
  return numeric_host(raw, size) == numeric_host(to->raw(), size);
}

}  // namespace fettle::io
