#include "io/host/tcp_table.h"

#include <arpa/inet.h>
#include <linux/inet_diag.h>
#include <linux/netlink.h>
#include <linux/sock_diag.h>
#include <netinet/tcp.h>
#include <sys/socket.h>
#include <sys/stat.h>

#include <algorithm>
#include <array>
#include <charconv>
#include <cstring>
#include <ranges>
#include <string_view>
#include <vector>

#include "io/loop/descriptor.h"
#include "io/loop/files.h"

namespace fettle::io {
namespace {

/// The value at `offset`; zero where `bytes` is too short.
template <typename T>
T value_at(std::string_view bytes, std::size_t offset) {
  T value{};
  if (offset + sizeof(T) <= bytes.size()) std::memcpy(&value, &bytes.at(offset), sizeof(T));
  return value;
}

/// Netlink pads messages and attributes to four bytes.
std::string_view after_padded(std::string_view bytes, std::size_t length) {
  return bytes.substr(std::min((length + 3) / 4 * 4, bytes.size()));
}

constexpr std::uint32_t kOpenTcpStates =
    (1U << TCP_ESTABLISHED) | (1U << TCP_SYN_SENT) | (1U << TCP_CLOSE_WAIT) | (1U << TCP_LISTEN);

std::string tcp_peer_text(int family, const void* address, std::uint64_t port) {
  std::array<char, INET6_ADDRSTRLEN> text{};
  inet_ntop(family, address, text.data(), text.size());
  const std::string host = text.data();
  return (family == AF_INET6 ? "[" + host + "]:" : host + ":") + std::to_string(port);
}

/// 0 if it is none.
std::uint64_t tcp_table_number(std::string_view digits, int base = 16) {
  std::uint64_t number = 0;
  std::from_chars(digits.begin(), digits.end(), number, base);
  return number;
}

std::uint64_t hex_after_colon(std::string_view field) {
  return tcp_table_number(field.substr(field.find(':') + 1));
}

TcpConnection connection_in(std::string_view body) {
  const auto socket = value_at<inet_diag_msg>(body, 0);
  TcpConnection one;
  one.inode = socket.idiag_inode;
  one.remote =
      tcp_peer_text(socket.idiag_family, &socket.id.idiag_dst, ntohs(socket.id.idiag_dport));
  one.local_port = ntohs(socket.id.idiag_sport);
  one.listens = socket.idiag_state == TCP_LISTEN;
  one.unread = socket.idiag_rqueue;
  for (body = after_padded(body, sizeof(socket)); !body.empty();) {
    const auto attribute = value_at<nlattr>(body, 0);
    if (attribute.nla_len < sizeof(nlattr) || attribute.nla_len > body.size()) break;
    if (attribute.nla_type == INET_DIAG_INFO) {
      // Offsets in the kernel's `tcp_info`, of which glibc declares only the beginning.
      constexpr std::size_t kLastSent = 44, kLastReceived = 52, kAcked = 120, kReceived = 128;
      const std::string_view info = body.substr(0, attribute.nla_len).substr(sizeof(nlattr));
      one.since_sent = std::chrono::milliseconds(value_at<std::uint32_t>(info, kLastSent));
      one.since_received = std::chrono::milliseconds(value_at<std::uint32_t>(info, kLastReceived));
      one.sent = value_at<std::uint64_t>(info, kAcked);
      one.received = value_at<std::uint64_t>(info, kReceived);
    }
    body = after_padded(body, attribute.nla_len);
  }
  return one;
}

Status visit_family(std::uint8_t family, const std::function<void(const TcpConnection&)>& take) {
  const Descriptor kernel(socket(AF_NETLINK, SOCK_DGRAM | SOCK_CLOEXEC, NETLINK_SOCK_DIAG));
  if (kernel.get() < 0) return system_error("open the kernel's table of sockets");
  struct {
    nlmsghdr header;
    inet_diag_req_v2 body;
  } request{};
  request.header.nlmsg_len = sizeof(request);
  request.header.nlmsg_type = SOCK_DIAG_BY_FAMILY;
  request.header.nlmsg_flags = NLM_F_REQUEST | NLM_F_DUMP;
  request.body.sdiag_family = family;
  request.body.sdiag_protocol = IPPROTO_TCP;
  request.body.idiag_ext = 1U << (INET_DIAG_INFO - 1U);
  request.body.idiag_states = kOpenTcpStates;
  if (send(kernel.get(), &request, sizeof(request), 0) < 0) return system_error("ask for sockets");
  constexpr std::size_t kDatagramMax = 32768;
  std::string buffer(kDatagramMax, '\0');
  for (;;) {
    const ssize_t size = recv(kernel.get(), buffer.data(), buffer.size(), 0);
    if (size <= 0) return system_error("read the kernel's table of sockets");
    for (std::string_view rest(buffer.data(), static_cast<std::size_t>(size)); !rest.empty();) {
      const auto header = value_at<nlmsghdr>(rest, 0);
      const bool whole = header.nlmsg_len >= sizeof(header) && header.nlmsg_len <= rest.size();
      const bool done = header.nlmsg_type == NLMSG_DONE;
      if (!whole || header.nlmsg_type == NLMSG_ERROR ||
          (done && value_at<int>(rest, sizeof(header)) < 0)) {
        return fail(Code::Io, "this kernel does not list its TCP sockets (module tcp_diag)");
      }
      if (done) return {};
      take(connection_in(rest.substr(0, header.nlmsg_len).substr(sizeof(header))));
      rest = after_padded(rest, header.nlmsg_len);
    }
  }
}

}  // namespace

Status visit_tcp_connections(const std::function<void(const TcpConnection&)>& take) {
  FETTLE_CHECK(visit_family(AF_INET, take));
  return visit_family(AF_INET6, take);
}

std::optional<TcpConnection> parse_tcp_line(std::string_view line) {
  constexpr std::size_t kLocal = 1, kRemote = 2, kState = 3, kQueues = 4, kInode = 9,
                        kAckDelay = 13;
  constexpr std::size_t kWordDigits = 8;
  std::vector<std::string_view> fields;
  for (const auto field : std::views::split(line, ' ')) {
    if (!field.empty()) fields.emplace_back(field);
  }
  if (fields.size() <= kAckDelay) return std::nullopt;
  const std::uint64_t state = tcp_table_number(fields.at(kState));
  if (state > TCP_CLOSING || ((kOpenTcpStates >> state) & 1U) == 0) return std::nullopt;
  // An address is printed as words in this machine's byte order.
  const std::string_view host = fields.at(kRemote).substr(0, fields.at(kRemote).find(':'));
  std::array<std::uint32_t, 4> words{};
  for (std::size_t i = 0; i < words.size() && i * kWordDigits < host.size(); ++i) {
    words.at(i) =
        static_cast<std::uint32_t>(tcp_table_number(host.substr(i * kWordDigits, kWordDigits)));
  }
  TcpConnection one;
  one.measured = false;
  one.inode = tcp_table_number(fields.at(kInode), 10);
  one.remote = tcp_peer_text(host.size() > kWordDigits ? AF_INET6 : AF_INET, words.data(),
                             hex_after_colon(fields.at(kRemote)));
  one.local_port = static_cast<std::uint16_t>(hex_after_colon(fields.at(kLocal)));
  one.listens = state == TCP_LISTEN;
  one.unread = hex_after_colon(fields.at(kQueues));
  // The kernel sets the timeout of delayed acknowledgements with the first data that it receives.
  one.received = fields.at(kAckDelay) == "0" ? 0 : 1;
  return one;
}

Status visit_tcp_connections_of(int pid, const std::function<void(const TcpConnection&)>& take) {
  constexpr std::size_t kTableBytesMax = std::size_t{64} * 1024 * 1024;
  const std::string process = "/proc/" + std::to_string(pid);
  struct stat theirs{};
  struct stat ours{};
  if (stat((process + "/ns/net").c_str(), &theirs) != 0 || stat("/proc/self/ns/net", &ours) != 0) {
    return system_error("read the network namespace of process " + std::to_string(pid));
  }
  if (theirs.st_ino == ours.st_ino) return visit_tcp_connections(take);
  FETTLE_TRY(std::string table, read_file(process + "/net/tcp", kTableBytesMax));
  const auto more = read_file(process + "/net/tcp6", kTableBytesMax);
  if (!more && more.error().code != Code::NotFound) return std::unexpected(more.error());
  table += more.value_or("");
  for (const auto line : std::views::split(table, '\n')) {
    if (const auto one = parse_tcp_line(std::string_view(line))) take(*one);
  }
  return {};
}

}  // namespace fettle::io
