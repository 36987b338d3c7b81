#include "gateway/rules/forwarding.h"

#include <array>

#include "base/text.h"
#include "core/model/ip_range.h"

namespace fettle::gateway {
namespace {

/// `authority` is as in a URL: `127.0.0.1`, `localhost:80`, `[::1]:80`.
bool names_loopback(std::string_view authority) {
  return core::is_loopback(authority.starts_with('[') ? authority.substr(1, authority.find(']') - 1)
                                                      : authority.substr(0, authority.find(':')));
}

/// It says who the client is. The others say which URL the client used, which is the client's own
/// choice, like `Host`.
bool names_client(const Header& header) {
  constexpr std::array kOfUrl{"x-forwarded-proto", "x-forwarded-scheme", "x-forwarded-ssl",
                              "x-forwarded-host",  "x-forwarded-port",   "x-forwarded-prefix"};
  std::string name = lower_case(header.name);
  if (std::ranges::count(kOfUrl, name) > 0) return false;
  std::ranges::replace(name, '_', '-');  // WSGI reads both alike
  return name == "forwarded" || name == "x-real-ip" || name.starts_with("x-forwarded-");
}

/// A listener of both IP versions shows an IPv4 address in its IPv6 form.
std::string unmapped(const std::string& ip) {
  constexpr std::string_view kMappedIpv4 = "::ffff:";
  return ip.substr(ip.starts_with(kMappedIpv4) && ip.contains('.') ? kMappedIpv4.size() : 0);
}

/// An engine may trust these headers from its own host's address, which a remote client now has. A
/// proxy in a container, or behind a published port, cannot be told from any other remote client.
void set_forwarding_headers(RequestHead& head) {
  if (head.is_remote) std::erase_if(head.headers, names_client);
  if (value_of(head.headers, "x-forwarded-for").empty())
    head.headers.push_back({"X-Forwarded-For", unmapped(head.peer)});
}

/// The engine checks `Host` at its new address on loopback, but would not have at the one that the
/// client has used.
bool has_new_host_check(const RequestHead& head, const ServiceConfig& service) {
  if (service.host_check == HostCheck::Listener) return !names_loopback(service.listen);
  return service.host_check == HostCheck::Connection && !core::is_loopback(head.reached);
}

}  // namespace

bool is_same_origin(const RequestHead& head) {
  const std::string_view origin = value_of(head.headers, "origin");
  return origin == "http://" + head.host || origin == "https://" + head.host;
}

void prepare_for_node(RequestHead& head, const ServiceConfig& service, bool is_added) {
  if (!service.transparent) {
    head.websocket = head.websocket && (is_added || head.path() == "/v1/realtime");
    // The node's own guard against DNS rebinding protects a gateway on loopback.
    if (names_loopback(service.listen) && (is_added || !names_loopback(head.host)))
      head.keeps_host = KeepsHost::AtLoopback;
    return;
  }
  head.reached = unmapped(head.reached);
  head.is_remote = !core::is_loopback(unmapped(head.peer));
  set_forwarding_headers(head);
  if (!has_new_host_check(head, service)) {
    head.keeps_host = KeepsHost::Always;
  } else if (is_same_origin(head)) {
    // Engines treat such a request like one without `Origin`. It would not match the new `Host`.
    std::erase_if(head.headers, [](const Header& one) { return is_word(one.name, "origin"); });
  }
}

}  // namespace fettle::gateway
