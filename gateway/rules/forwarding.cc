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

/// Servers such as uvicorn trust these headers from loopback, where all requests now come from. A
/// proxy in a container, or behind a published port, cannot be told from any other remote client.
void set_forwarding_headers(RequestHead& head) {
  constexpr std::string_view kMappedIpv4 = "::ffff:";
  const bool is_mapped = head.peer.starts_with(kMappedIpv4) && head.peer.contains('.');
  const std::string peer = head.peer.substr(is_mapped ? kMappedIpv4.size() : 0);
  if (!core::is_loopback(peer)) std::erase_if(head.headers, names_client);
  if (value_of(head.headers, "x-forwarded-for").empty())
    head.headers.push_back({"X-Forwarded-For", peer});
}

}  // namespace

bool is_same_origin(const RequestHead& head) {
  const std::string_view origin = value_of(head.headers, "origin");
  return origin == "http://" + head.host || origin == "https://" + head.host;
}

/// Ollama refuses a foreign `Host` against DNS rebinding, but only while it listens on loopback. So
/// it must see that name if the gateway listens on loopback, and must not see it otherwise.
void prepare_for_node(RequestHead& head, const ServiceConfig& service, bool is_added) {
  const bool is_local = names_loopback(service.listen);
  if (!service.transparent) {
    head.websocket = head.websocket && is_added;
    if (is_local && (is_added || !names_loopback(head.host)))
      head.keeps_host = KeepsHost::AtLoopback;
    return;
  }
  set_forwarding_headers(head);
  if (is_local || service.engine != "ollama") {
    head.keeps_host = KeepsHost::Always;
  } else if (is_same_origin(head)) {
    // Ollama treats such a request like one without `Origin`, which it can no longer see.
    std::erase_if(head.headers, [](const Header& one) { return is_word(one.name, "origin"); });
  }
}

}  // namespace fettle::gateway
