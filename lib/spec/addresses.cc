#include "spec/addresses.h"

#include <algorithm>
#include <optional>

#include "base/text.h"
#include "core/model/ip_range.h"
#include "spec/forms.h"

namespace fettle::spec {
namespace {

constexpr std::string_view kSchemeEnd = "://";

/// What people copy from a client's settings, a curl command or a browser. Any other path may be a
/// prefix, such as /api/v1 or /v1/openai, and to drop it would name another server.
constexpr std::array<std::string_view, 18> kApiPaths{"/v1/chat/completions",
                                                     "/v1/completions",
                                                     "/v1/embeddings",
                                                     "/v1/messages",
                                                     "/v1/models",
                                                     "/v1/responses",
                                                     "/chat/completions",
                                                     "/completion",
                                                     "/completions",
                                                     "/api",
                                                     "/api/chat",
                                                     "/api/embed",
                                                     "/api/generate",
                                                     "/api/tags",
                                                     "/api/version",
                                                     "/generate",
                                                     "/health",
                                                     "/docs"};

bool is_number(std::string_view text) {
  return !text.empty() && text.find_first_not_of("0123456789") == std::string_view::npos;
}

Status check_scheme(const std::string& given, Scheme scheme) {
  if (given != "http" && given != "https") {
    return fail(Code::Invalid, "its scheme is neither http nor https");
  }
  if (given == "https" && scheme == Scheme::Http) {
    return fail(Code::Invalid, "it says https, but TLS is off here");
  }
  if (given == "http" && scheme == Scheme::Https) {
    return fail(Code::Invalid, "it says http, but TLS is on here");
  }
  return {};
}

Status check_url_path(std::string_view path, Scheme scheme) {
  if (path.find_first_of("?#") != std::string_view::npos) {
    return fail(Code::Invalid, "it has a query, which Fettle would not send");
  }
  if (path.ends_with('/')) path.remove_suffix(1);
  if (path.empty() || path == "/v1") return {};
  if (scheme == Scheme::Either) {
    return fail(Code::Invalid, "it has a path other than /v1, which Fettle would not use");
  }
  if (std::ranges::count(kApiPaths, path) > 0) return {};
  return fail(Code::Invalid,
              "it has a path other than /v1 and the API's own, and Fettle cannot reach a server "
              "under a prefix");
}

/// Of `gpu1`, `[::1]` or `::1`. Nothing: it is no host, or has a port.
std::optional<std::string> host_alone(const std::string& text) {
  if (is_number(text)) return std::nullopt;
  if (is_numeric(text)) return text;
  const auto address = core::parse_address(text + ":1");
  return address ? std::optional(address->host) : std::nullopt;
}

/// The port is 0 if there is none.
Result<core::Address> read_host_and_port(std::string_view text, Scheme scheme) {
  const std::size_t scheme_end = text.find(kSchemeEnd);
  const bool is_url = scheme_end != std::string_view::npos;
  if (is_url) {
    FETTLE_CHECK(check_scheme(lower_case(std::string(text.substr(0, scheme_end))), scheme));
    text.remove_prefix(scheme_end + kSchemeEnd.size());
  }
  const std::string host(text.substr(0, text.find_first_of("/?#")));
  if (host.contains('@')) return fail(Code::Invalid, "it contains a login");
  auto address = core::parse_address(host);
  const std::string port = host.substr(host.starts_with(':') ? 1 : 0);
  if (!is_url && is_number(port) && scheme != Scheme::Either) {
    address = core::parse_address("127.0.0.1:" + port);
  }
  // Without brackets, the end of `fe80::1:8000` may be a port or not.
  const bool ambiguous = host.contains(':') && !host.starts_with('[') && host.size() > 3;
  if (const auto alone = host_alone(host); !address && alone && !ambiguous) {
    const std::uint16_t of_scheme = scheme == Scheme::Https ? 443 : 80;
    address = {*alone, is_url && scheme != Scheme::Either ? of_scheme : std::uint16_t{0}};
  }
  if (!address) return fail(Code::Invalid, "");
  FETTLE_CHECK(check_url_path(text.substr(host.size()), scheme));
  return *std::move(address);
}

Result<ServerUrl> read_server_url(const std::string& text) {
  const bool https = with_lower_case_scheme(text).starts_with("https://");
  auto address = read_host_and_port(text, https ? Scheme::Https : Scheme::Http);
  if (address) {
    if (is_numeric(address->host) && is_wildcard(address->host)) {
      address->host = address->host.contains(':') ? "::1" : "127.0.0.1";
    }
    return ServerUrl{*std::move(address), https};
  }
  const std::string& cause = address.error().what;
  const std::size_t login_end = text.rfind('@');
  const std::string url = login_end == std::string::npos ? text : "..." + text.substr(login_end);
  return fail(Code::Invalid, "'" + printable(url) + "' is not a server's URL" +
                                 (cause.empty() ? "" : ": " + cause) +
                                 ". Expected http://HOST:PORT or https://HOST:PORT.");
}

/// A password may hold a separator, and a piece of it must not be shown.
std::vector<std::string> urls_in(const std::string& argument) {
  std::vector<std::string> urls = read_list(argument, ",; \t\r\n");
  return urls.empty() || argument.contains('@') ? std::vector{argument} : urls;
}

}  // namespace

Result<core::Address> read_address(std::string_view text, Scheme scheme, std::uint16_t usual_port) {
  FETTLE_TRY(core::Address address, read_host_and_port(text, scheme));
  if (address.port == 0 && !text.contains(kSchemeEnd)) address.port = usual_port;
  if (address.port == 0) return fail(Code::Invalid, "its port is missing");
  return address;
}

Result<core::Address> read_listener(std::string_view text, std::uint16_t usual_port) {
  if (text.starts_with("*:")) text.remove_prefix(1);
  const bool everywhere = text.starts_with(':') && is_number(text.substr(1));
  FETTLE_TRY(core::Address address, read_address((everywhere ? "0.0.0.0" : "") + std::string(text),
                                                 Scheme::Http, usual_port));
  if (address.host == "localhost") address.host = "127.0.0.1";
  if (!core::is_ip_range(address.host)) return fail(Code::Invalid, "its host is no IP address");
  return address;
}

Result<core::Address> read_listen_option(const std::string& option, const std::string& text,
                                         std::uint16_t usual_port) {
  if (auto address = read_listener(text, usual_port)) return address;
  return fail(Code::Invalid, option + " '" + printable(text) +
                                 "' is not valid. Expected IP:PORT, or a port on loopback. For "
                                 "all addresses of this host: 0.0.0.0:PORT.");
}

Result<std::vector<ServerUrl>> read_server_urls(const std::vector<std::string>& arguments) {
  std::vector<ServerUrl> servers;
  for (const std::string& argument : arguments) {
    for (const std::string& url : urls_in(argument)) {
      FETTLE_TRY(ServerUrl server, read_server_url(url));
      const core::Address& at = server.address;
      if (std::ranges::count(servers, at, &ServerUrl::address) > 0) {
        return fail(Code::Invalid, (at.port == 0 ? at.host : to_string(at)) +
                                       " is named twice. Name each server once.");
      }
      if (servers.size() == kServerUrlsMax) {
        return fail(Code::Invalid,
                    "At most " + std::to_string(kServerUrlsMax) + " URLs can be named.");
      }
      servers.push_back(std::move(server));
    }
  }
  return servers;
}

bool is_wildcard(std::string_view ip) {
  return ip.find_first_not_of("0.:") == std::string_view::npos;
}

bool is_numeric(std::string_view host) {
  return !host.contains('/') && core::is_ip_range(host.substr(0, host.find('%')));
}

bool reaches_listener(const std::string& ip, bool is_here, const std::string& listener_ip) {
  const bool v6 = ip.contains(':');
  // The kernel connects to loopback in the place of a wildcard.
  const std::string to = !is_wildcard(ip) ? ip : v6 ? "::1" : "127.0.0.1";
  if (!is_wildcard(listener_ip)) return core::is_in_range(to, listener_ip);
  if (v6 && !listener_ip.contains(':')) return false;
  return is_here || core::is_loopback(to);
}

std::string with_lower_case_scheme(std::string url) {
  const std::size_t end = url.find(kSchemeEnd);
  if (end != std::string::npos) url.replace(0, end, lower_case(url.substr(0, end)));
  return url;
}

}  // namespace fettle::spec
