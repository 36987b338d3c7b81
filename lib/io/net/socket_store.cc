#include "io/net/socket_store.h"

#include <sys/socket.h>
#include <systemd/sd-daemon.h>

#include <algorithm>
#include <cstdlib>
#include <ranges>
#include <string_view>

namespace fettle::io {
namespace {

/// systemd separates the names by colons, so the name of a socket has this in their place.
constexpr char kColonInName = '/';

}  // namespace

OpenSockets take_stored_sockets() {
  const char* variable = std::getenv("LISTEN_FDNAMES");
  const std::string names = variable == nullptr ? "" : variable;
  const int end = SD_LISTEN_FDS_START + sd_listen_fds(1);
  OpenSockets sockets;
  int socket = SD_LISTEN_FDS_START;
  for (const auto name : std::views::split(names, ':')) {
    if (socket >= end) break;
    std::string listen(name.begin(), name.end());
    std::ranges::replace(listen, kColonInName, ':');
    if (listen.contains(':')) sockets.emplace(listen, Descriptor(socket));
    ++socket;
  }
  return sockets;
}

void store_socket(const std::string& listen, int socket) {
  std::string name = listen;
  std::ranges::replace(name, ':', kColonInName);
  sd_pid_notify_with_fds(0, 0, ("FDSTORE=1\nFDNAME=" + name).c_str(), &socket, 1);
}

void close_port(int socket) { shutdown(socket, SHUT_RDWR); }

}  // namespace fettle::io
