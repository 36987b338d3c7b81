// Addresses: the one reader of servers' and listeners' addresses, for files and for options. It
// looks no name up. Pure.
#pragma once

#include <cstddef>
#include <cstdint>
#include <string>
#include <string_view>
#include <vector>

#include "base/result.h"
#include "core/model/model.h"

namespace fettle::spec {

/// The scheme that an address may have when it is written as a URL.
enum class Scheme : std::uint8_t {
  Http,
  Https,
  Either,  // of a member, which always uses TLS; it must name its host, and a URL its port
};

inline constexpr std::uint16_t kUsualGatewayPort = 8080;

/// `host:port`, perhaps with a scheme before it and a path of the inference APIs after it. A port
/// alone is on loopback. A host alone has `usual_port`, unless that is 0. The text of an error is
/// the cause; it is empty if `text` is no address at all.
Result<core::Address> read_address(std::string_view text, Scheme scheme,
                                   std::uint16_t usual_port = 0);

/// Where to listen: the same with a numeric host or `localhost`. `:8080` and `*:8080` are on every
/// address, as in HAProxy.
Result<core::Address> read_listener(std::string_view text, std::uint16_t usual_port = 0);

/// The same as the value of `option`. An error is a whole message.
Result<core::Address> read_listen_option(const std::string& option, const std::string& text,
                                         std::uint16_t usual_port = kUsualGatewayPort);

struct ServerUrl {
  core::Address address;  // port 0: only a host was named
  bool https = false;

  [[nodiscard]] std::string url() const {
    return (https ? "https://" : "http://") + to_string(address);
  }
  friend bool operator==(const ServerUrl&, const ServerUrl&) = default;
};
inline constexpr std::size_t kServerUrlsMax = 256;

/// The servers on a command line. Each argument is an address or a list of them. `0.0.0.0` is this
/// host. An error is a whole message, without the login of a URL.
Result<std::vector<ServerUrl>> read_server_urls(const std::vector<std::string>& arguments);

/// `0.0.0.0` or `::`, however it is written.
bool is_wildcard(std::string_view ip);

/// An IP address, and no name.
bool is_numeric(std::string_view host);

/// True if a connection to the numeric `ip`, made on a listener's host and to its port, would
/// arrive at that listener. `is_here`: `ip` is an address of that host.
bool reaches_listener(const std::string& ip, bool is_here, const std::string& listener_ip);

/// `HTTP://Host/Path` as `http://Host/Path`.
std::string with_lower_case_scheme(std::string url);

}  // namespace fettle::spec
