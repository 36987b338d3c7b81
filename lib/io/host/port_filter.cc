#include "io/host/port_filter.h"

#include <arpa/inet.h>
#include <linux/netfilter/nf_tables.h>
#include <linux/netfilter/nfnetlink.h>
#include <linux/netlink.h>
#include <sys/socket.h>

#include <algorithm>
#include <array>
#include <format>
#include <sstream>

#include "core/model/drop_in_addresses.h"
#include "core/model/ip_range.h"
#include "core/model/moved_ports.h"
#include "io/loop/descriptor.h"
#include "io/loop/files.h"

namespace fettle::io {
namespace port_filter {

constexpr std::size_t kFileBytesMax = std::size_t{4} << 20U;

/// As packets have it: without a zone, and an IPv4 address never in its IPv6 form. Empty: `text` is
/// no IP address.
std::string plain_ip(std::string text) {
  text = text.substr(0, text.find('%'));
  if (text.starts_with("::ffff:") && text.contains('.')) text.erase(0, text.rfind(':') + 1);
  const int family = text.contains(':') ? AF_INET6 : AF_INET;
  in6_addr bytes{};
  std::array<char, INET6_ADDRSTRLEN> plain{};
  if (inet_pton(family, text.c_str(), &bytes) != 1) return "";
  inet_ntop(family, &bytes, plain.data(), plain.size());
  return plain.data();
}

}  // namespace port_filter

bool needs_port_filter(const core::Address& engine) {
  return !core::is_loopback(engine.host) && core::is_moved_port(engine.port);
}

std::set<std::uint16_t> read_filtered_ports(const std::string& units) {
  std::set<std::uint16_t> ports;
  for (const std::string& folder : glob(units + "/*.service.d")) {
    auto text = read_file(folder + "/zz-fettle.conf", port_filter::kFileBytesMax);
    const auto named = core::addresses_in_drop_in(std::move(text).value_or(""));
    const auto engine = named ? core::parse_address(named->engine) : std::nullopt;
    if (engine && needs_port_filter(*engine)) ports.insert(engine->port);
  }
  return ports;
}

std::optional<MemberIps> load_member_ips(const std::string& path) {
  const auto text = read_file(path, port_filter::kFileBytesMax);
  if (!text) return std::nullopt;
  MemberIps members;
  std::istringstream lines(*text);
  for (std::string name, ip; lines >> name >> ip;) members[name].insert(ip);
  return members;
}

Status store_member_ips(const MemberIps& members, const std::string& path) {
  constexpr mode_t kOnlyRoot = 0600;
  std::string text;
  for (const auto& [name, ips] : members) {
    for (const std::string& ip : ips) text += std::format("{} {}\n", name, ip);
  }
  return write_file_atomic(path, text, kOnlyRoot);
}

std::vector<std::string> port_filter_arguments(const std::set<std::uint16_t>& ports,
                                               const MemberIps& members, OtherMembers others) {
  const std::string table = std::string(" inet ") + kPortFilterTable + " ";
  std::map<std::string, std::set<std::string>> sets;
  for (const std::uint16_t port : ports) sets["ports"].insert(std::to_string(port));
  for (const auto& [name, ips] : members) {
    for (const std::string& text : ips) {
      const std::string ip = port_filter::plain_ip(text);
      if (!ip.empty()) sets[ip.contains(':') ? "members6" : "members4"].insert(ip);
    }
  }
  // The chain comes before the address translation that publishes a container's port. A dropped
  // SYN is sent again, so a member that is admitted a moment late sees no failure.
  const std::string rule = "add rule" + table + "filter tcp dport @ports " +
                           "tcp flags & (syn | ack) == syn iif != lo fib daddr type local ";
  std::vector<std::string> words{
      "add table" + table + ";",
      "add set" + table + "ports { type inet_service; };",
      "add set" + table + "members4 { type ipv4_addr; };",
      "add set" + table + "members6 { type ipv6_addr; };",
      "add chain" + table + "filter { type filter hook prerouting priority -150; };",
      "flush chain" + table + "filter;",
      rule + "ip saddr != @members4 counter drop;",
      rule + "ip6 saddr != @members6 counter drop;"};
  if (others == OtherMembers::Removed)
    words.push_back("flush set" + table + "members4; flush set" + table + "members6;");
  for (const auto& [name, elements] : sets) {
    words.push_back(std::format("add element{}{} {{", table, name));
    for (const std::string& one : elements) words.push_back(one + ",");  // a word's size is bounded
    words.emplace_back("};");
  }
  return words;
}

Result<std::string> find_nft() {
  for (const char* path : {"/usr/sbin/nft", "/sbin/nft", "/usr/bin/nft", "/usr/local/sbin/nft"}) {
    if (access(path, X_OK) == 0) return path;
  }
  return fail(Code::NotFound, "the package nftables is not installed");
}

std::optional<std::uint32_t> read_ruleset_generation() {
  struct {
    nlmsghdr header;
    nfgenmsg body;
    nlattr attribute;
    std::uint32_t generation;
  } message{};
  message.header.nlmsg_len = sizeof(nlmsghdr) + sizeof(nfgenmsg);
  message.header.nlmsg_type = (NFNL_SUBSYS_NFTABLES << 8U) + int{NFT_MSG_GETGEN};
  message.header.nlmsg_flags = NLM_F_REQUEST;
  const Descriptor kernel(socket(AF_NETLINK, SOCK_DGRAM | SOCK_CLOEXEC, NETLINK_NETFILTER));
  // The kernel has responded when send() returns.
  if (send(kernel.get(), &message, message.header.nlmsg_len, 0) < 0 ||
      recv(kernel.get(), &message, sizeof(message), MSG_DONTWAIT) != ssize_t{sizeof(message)} ||
      message.header.nlmsg_type == NLMSG_ERROR || message.attribute.nla_type != NFTA_GEN_ID)
    return std::nullopt;
  return ntohl(message.generation);
}

}  // namespace fettle::io
