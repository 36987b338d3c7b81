// What a relay needs of a Stream beside reading and writing.
#include <poll.h>

#include <array>
#include <utility>

#include "io/loop/descriptor.h"
#include "io/net/stream.h"

namespace fettle::io {

/// EADDRNOTAVAIL means that no port is free, or that this host has no address to send from. UDP has
/// ports of its own, so its connect, which sends nothing, fails only in the second case.
End end_of_connect(int status, const SockAddress& to) {
  if (status != UV_EADDRNOTAVAIL) return end_of(status);
  const Descriptor udp(socket(to.storage.ss_family, SOCK_DGRAM | SOCK_CLOEXEC, 0));
  const bool has_source = udp.get() < 0 || connect(udp.get(), to.raw(), sizeof to.storage) == 0;
  return has_source ? End::Shortage : End::Local;
}

bool Stream::peer_has_closed() const {
  pollfd asked{.fd = -1, .events = POLLRDHUP};
  if (!tcp_ || uv_fileno(as_handle(tcp_.get()), &asked.fd) != 0) return ended_;
  return poll(&asked, 1, 0) > 0;
}

void Stream::hold_reading(bool held) {
  if (ended_ || !open_ || std::exchange(reading_held_, held) == held) return;
  if (!held) return read();
  uv_read_stop(raw());
}

void Stream::shut_writing() {
  if (ended_ || !open_) return;
  auto request = std::make_unique<uv_shutdown_t>();
  const auto done = [](uv_shutdown_t* ended, int /*status*/) { delete ended; };
  if (uv_shutdown(request.get(), raw(), done) == 0) std::ignore = request.release();
}

namespace {

std::string ip_of_side(const uv_tcp_t* tcp, decltype(&uv_tcp_getpeername) name_of_side) {
  SockAddress side;
  auto* address = reinterpret_cast<sockaddr*>(&side.storage);
  int size = sizeof side.storage;
  std::array<char, INET6_ADDRSTRLEN> text{};
  if (name_of_side(tcp, address, &size) != 0) return "";
  uv_ip_name(address, text.data(), text.size());
  return text.data();
}

}  // namespace

std::string Stream::peer_ip() const {
  return tcp_ ? ip_of_side(tcp_.get(), uv_tcp_getpeername) : "";
}

std::string Stream::local_ip() const {
  return tcp_ ? ip_of_side(tcp_.get(), uv_tcp_getsockname) : "";
}

}  // namespace fettle::io
