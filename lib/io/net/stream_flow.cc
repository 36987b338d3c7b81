// What a relay needs of a Stream beside reading and writing.
#include <array>
#include <utility>

#include "io/net/stream.h"

namespace fettle::io {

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

std::string Stream::peer_ip() const {
  SockAddress peer;
  auto* address = reinterpret_cast<sockaddr*>(&peer.storage);
  int size = sizeof peer.storage;
  std::array<char, INET6_ADDRSTRLEN> text{};
  if (!tcp_ || uv_tcp_getpeername(tcp_.get(), address, &size) != 0) return "";
  uv_ip_name(address, text.data(), text.size());
  return text.data();
}

}  // namespace fettle::io
