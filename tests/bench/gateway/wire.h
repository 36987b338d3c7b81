// Sockets and HTTP messages for the load of `./dev bench gateway`. Any failure ends the process.
#pragma once

#include <netinet/in.h>
#include <netinet/tcp.h>
#include <sys/socket.h>

#include <algorithm>
#include <array>
#include <cctype>
#include <cerrno>
#include <charconv>
#include <cstdint>
#include <cstdlib>
#include <cstring>
#include <ctime>
#include <iostream>
#include <string>
#include <string_view>

namespace fettle::stream_load {

using Ns = std::int64_t;
inline constexpr Ns kSecond = 1'000'000'000;

inline void require(bool holds, std::string_view problem) {
  if (holds) return;
  std::cerr << problem << '\n';
  std::_Exit(1);
}

/// Returns the result of a system call that succeeded.
inline int checked(int result, std::string_view call) {
  if (result < 0) require(false, std::string(call) + ": " + std::strerror(errno));
  return result;
}

inline Ns to_ns(const timespec& time) { return (time.tv_sec * kSecond) + time.tv_nsec; }

/// The clock by which the kernel stamps what arrives.
inline Ns now() {
  timespec time{};
  clock_gettime(CLOCK_REALTIME, &time);
  return to_ns(time);
}

/// A blocking socket that listens or is connected at a loopback port.
inline int open_socket(int port, bool listens) {
  constexpr int kOn = 1;
  const int fd = checked(socket(AF_INET, SOCK_STREAM, 0), "socket");
  checked(setsockopt(fd, IPPROTO_TCP, TCP_NODELAY, &kOn, sizeof kOn), "TCP_NODELAY");
  checked(setsockopt(fd, SOL_SOCKET, SO_TIMESTAMPNS, &kOn, sizeof kOn), "SO_TIMESTAMPNS");
  sockaddr_in address{};
  address.sin_family = AF_INET;
  address.sin_port = htons(static_cast<std::uint16_t>(port));
  address.sin_addr.s_addr = htonl(INADDR_LOOPBACK);
  const auto* any = reinterpret_cast<const sockaddr*>(&address);
  if (listens) {
    checked(setsockopt(fd, SOL_SOCKET, SO_REUSEADDR, &kOn, sizeof kOn), "SO_REUSEADDR");
    checked(bind(fd, any, sizeof address), "bind");
    checked(listen(fd, SOMAXCONN), "listen");
  } else {
    checked(connect(fd, any, sizeof address), "connect");
  }
  return fd;
}

inline bool send_all(int fd, std::string_view bytes) {
  return send(fd, bytes.data(), bytes.size(), MSG_NOSIGNAL) == std::ssize(bytes);
}

struct Received {
  std::string_view bytes;  // valid until the next call
  Ns at = 0;               // when the last of them reached the socket
  bool ended = false;
};

inline Received receive(int fd) {
  static std::array<char, 65536> buffer;
  alignas(cmsghdr) std::array<char, CMSG_SPACE(sizeof(timespec))> control{};
  iovec part{buffer.data(), buffer.size()};
  msghdr message{};
  message.msg_iov = &part;
  message.msg_iovlen = 1;
  message.msg_control = control.data();
  message.msg_controllen = control.size();
  const ssize_t size = recvmsg(fd, &message, MSG_DONTWAIT);
  if (size <= 0) return {.ended = size == 0 || errno != EAGAIN};
  timespec stamp{};
  const cmsghdr* header = CMSG_FIRSTHDR(&message);
  if (header != nullptr) std::memcpy(&stamp, CMSG_DATA(header), sizeof stamp);
  return {.bytes = {buffer.data(), static_cast<std::size_t>(size)},
          .at = header != nullptr ? to_ns(stamp) : now()};
}

inline constexpr std::size_t kNone = std::string_view::npos;

/// The number that follows `mark`, or kNone.
inline std::size_t number_after(std::string_view text, std::string_view mark, int base = 10) {
  std::size_t number = kNone;
  const std::size_t at = text.find(mark);
  if (at != kNone) std::from_chars(text.begin() + at + mark.size(), text.end(), number, base);
  return number;
}

inline std::string chunk_of(std::string_view bytes) {
  std::array<char, 16> size{};
  std::string chunk(size.data(), std::to_chars(size.begin(), size.end(), bytes.size(), 16).ptr);
  return chunk.append("\r\n").append(bytes).append("\r\n");
}

/// A request or a response as it arrives. Its body has a length or chunks, or is absent.
class Message {
 public:
  void take(std::string_view bytes) {
    rest_ += bytes;
    if (head.empty() && !take_head()) return;
    if (chunked_) {
      take_chunks();
    } else if (rest_.size() >= length_) {
      body.swap(rest_);
      whole = true;
    }
  }

  std::string head;  // without its empty line
  std::string body;
  bool whole = false;

 private:
  bool take_head() {
    const std::size_t end = rest_.find("\r\n\r\n");
    if (end == kNone) return false;
    head = rest_.substr(0, end + 2);
    rest_.erase(0, end + 4);
    std::string lower = head;
    for (char& c : lower) c = static_cast<char>(std::tolower(static_cast<unsigned char>(c)));
    chunked_ = lower.contains("\ntransfer-encoding: chunked");
    const std::size_t length = number_after(lower, "\ncontent-length: ");
    length_ = length == kNone ? 0 : length;
    return true;
  }

  void take_chunks() {
    for (std::size_t line = rest_.find("\r\n"); line != kNone; line = rest_.find("\r\n")) {
      const std::size_t size = number_after(rest_, "", 16);
      require(size != kNone, "a chunk has no size");
      if (rest_.size() < line + size + 4) return;
      body.append(rest_, line + 2, size);
      rest_.erase(0, line + size + 4);
      whole = size == 0;
    }
  }

  std::string rest_;
  std::size_t length_ = 0;
  bool chunked_ = false;
};

}  // namespace fettle::stream_load
