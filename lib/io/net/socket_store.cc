#include "io/net/socket_store.h"

#include <sys/socket.h>
#include <sys/un.h>
#include <systemd/sd-daemon.h>

#include <algorithm>
#include <array>
#include <charconv>
#include <cstdlib>
#include <cstring>
#include <ranges>
#include <sstream>
#include <string_view>
#include <vector>

namespace fettle::io {
namespace {

/// systemd separates the names by colons, so the name of a socket has this in their place.
constexpr char kColonInName = '/';
/// The kernel's bound for one message.
constexpr std::size_t kQueuedSocketsMax = 253;

/// -1: this process has none.
int socket_queue() {
  const char* variable = std::getenv(kSocketQueueVariable);
  const std::string_view digits = variable == nullptr ? "" : variable;
  int queue = -1;
  std::from_chars(digits.begin(), digits.end(), queue);
  return queue;
}

/// The message of the queue: the sockets, and a line with the address of each.
struct QueuedSockets {
  std::string names;
  iovec part{};
  alignas(cmsghdr) std::array<char, CMSG_SPACE(kQueuedSocketsMax * sizeof(int))> control{};

  msghdr header() {
    part = {.iov_base = names.data(), .iov_len = names.size()};
    return {.msg_iov = &part,
            .msg_iovlen = 1,
            .msg_control = control.data(),
            .msg_controllen = control.size()};
  }
};

bool is_listening_socket(int socket) {
  int listens = 0;
  socklen_t size = sizeof listens;
  return getsockopt(socket, SOL_SOCKET, SO_ACCEPTCONN, &listens, &size) == 0 && listens != 0;
}

/// The message stays in the queue, in case this process crashes before it has replaced that.
OpenSockets peek_queued_sockets() {
  constexpr std::size_t kNameBytesMax = 128;
  QueuedSockets message{.names = std::string(kQueuedSocketsMax * kNameBytesMax, '\n')};
  msghdr header = message.header();
  if (recvmsg(socket_queue(), &header, MSG_PEEK | MSG_DONTWAIT | MSG_CMSG_CLOEXEC) <= 0) return {};
  const cmsghdr* rights = CMSG_FIRSTHDR(&header);
  if (rights == nullptr) return {};
  std::vector<int> numbers((rights->cmsg_len - CMSG_LEN(0)) / sizeof(int));
  std::memcpy(numbers.data(), message.control.data() + CMSG_LEN(0), numbers.size() * sizeof(int));
  std::istringstream names(message.names);
  OpenSockets sockets;
  for (const int number : numbers) {
    Descriptor socket(number);
    std::string name;
    if (names >> name && is_listening_socket(number)) sockets.emplace(name, std::move(socket));
  }
  return sockets;
}

}  // namespace

OpenSockets take_stored_sockets() {
  const char* variable = std::getenv("LISTEN_FDNAMES");
  const std::string names = variable == nullptr ? "" : variable;
  const int end = SD_LISTEN_FDS_START + sd_listen_fds(1);
  OpenSockets sockets = peek_queued_sockets();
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

/// A datagram socket that is connected to itself takes messages from nobody else.
Descriptor make_socket_queue() {
  Descriptor queue(socket(AF_UNIX, SOCK_DGRAM | SOCK_CLOEXEC, 0));
  sockaddr_un own{.sun_family = AF_UNIX, .sun_path = {}};
  auto* address = reinterpret_cast<sockaddr*>(&own);
  socklen_t size = sizeof own;
  if (bind(queue.get(), address, sizeof own.sun_family) != 0 ||
      getsockname(queue.get(), address, &size) != 0 || connect(queue.get(), address, size) != 0)
    queue.reset();
  // Anybody could send one before the connect.
  while (recv(queue.get(), nullptr, 0, MSG_DONTWAIT) >= 0) {
  }
  return queue;
}

/// This process has the sockets open meanwhile.
void queue_sockets(const std::map<std::string, int>& sockets) {
  const int queue = socket_queue();
  if (queue < 0) return;
  while (recv(queue, nullptr, 0, MSG_DONTWAIT) >= 0) {
  }
  QueuedSockets message;
  std::vector<int> numbers;
  for (const auto& [name, socket] : sockets | std::views::take(kQueuedSocketsMax)) {
    message.names += name + "\n";
    numbers.push_back(socket);
  }
  if (numbers.empty()) return;
  const std::size_t bytes = numbers.size() * sizeof(int);
  const cmsghdr rights{
      .cmsg_len = CMSG_LEN(bytes), .cmsg_level = SOL_SOCKET, .cmsg_type = SCM_RIGHTS};
  std::memcpy(message.control.data(), &rights, sizeof rights);
  std::memcpy(message.control.data() + CMSG_LEN(0), numbers.data(), bytes);
  msghdr header = message.header();
  header.msg_controllen = CMSG_SPACE(bytes);
  sendmsg(queue, &header, MSG_DONTWAIT | MSG_NOSIGNAL);
}

void close_port(int socket) { shutdown(socket, SHUT_RDWR); }

}  // namespace fettle::io
