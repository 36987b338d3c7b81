#include "alerts/proxy.h"

#include <algorithm>
#include <array>
#include <cstdlib>
#include <string_view>
#include <utility>

#include "base/text.h"
#include "core/model/ip_range.h"
#include "core/model/model.h"

namespace fettle::alerts {
namespace {

constexpr std::array<std::string_view, 7> kSchemes{"http",    "https",  "socks",  "socks4",
                                                   "socks4a", "socks5", "socks5h"};

/// The name under which a variable is set, lower case first; empty if it is under neither.
std::string name_in_use(const std::string& upper, const Environment& environment) {
  for (const std::string& name : {lower_case(upper), upper}) {
    if (!environment(name).empty()) return name;
  }
  return "";
}

/// `host`, `host:port`, `[::1]`, `[::1]:port` or `::1`, in lower case and without a final dot. The
/// port is 0 if the text has none.
core::Address split_address(const std::string& text) {
  core::Address at = core::parse_address(text).value_or(core::Address{text, 0});
  if (at.host.starts_with('[') && at.host.ends_with(']')) {
    at.host = at.host.substr(1, at.host.size() - 2);
  }
  if (at.host.ends_with('.')) at.host.pop_back();
  at.host = lower_case(at.host);
  return at;
}

core::Address address_of(const std::string& url, bool tls) {
  constexpr std::uint16_t kHttpPort = 80;
  constexpr std::uint16_t kHttpsPort = 443;
  const std::size_t begin = url.find("://") + 3;
  const std::string authority = url.substr(begin, url.find_first_of("/?#", begin) - begin);
  core::Address at = split_address(authority.substr(authority.rfind('@') + 1));
  if (at.port == 0) at.port = tls ? kHttpsPort : kHttpPort;
  return at;
}

/// At a proxy, such an address would be the proxy's own.
bool is_this_host(const std::string& host) {
  return core::is_loopback(host) || host.ends_with(".localhost") || core::is_hosts_own(host);
}

bool matches(std::string entry, const core::Address& target) {
  if (entry == "*") return true;
  if (entry.starts_with('*')) entry.erase(0, 1);
  if (entry.starts_with('.')) entry.erase(0, 1);
  const core::Address listed = split_address(entry);
  if (listed.port != 0 && listed.port != target.port) return false;
  if (core::is_ip_range(target.host)) return core::is_in_range(target.host, listed.host);
  return target.host == listed.host || target.host.ends_with("." + listed.host);
}

bool is_listed(const std::string& list, const core::Address& target) {
  constexpr std::string_view kSeparators = ", \t";
  for (std::size_t at = 0; (at = list.find_first_not_of(kSeparators, at)) != std::string::npos;) {
    const std::size_t end = std::min(list.find_first_of(kSeparators, at), list.size());
    if (matches(list.substr(at, end - at), target)) return true;
    at = end;
  }
  return false;
}

/// The login ends at the last `@`, so that no character of a password can be taken for the host.
std::optional<Proxy> parse_proxy(std::string text, const std::string& variable) {
  std::string scheme = "http";
  if (const std::size_t end = text.find("://"); end != std::string::npos) {
    scheme = lower_case(text.substr(0, end));
    text.erase(0, end + 3);
  }
  std::string login;
  if (const std::size_t end = text.rfind('@'); end != std::string::npos) {
    login = text.substr(0, end);
    text.erase(0, end + 1);
  }
  if (text.ends_with('/')) text.pop_back();
  const bool has_port = text.contains(':') && !text.ends_with(']');
  if (!has_port) text += scheme == "https" ? ":443" : ":1080";  // as curl does
  const auto at = core::parse_address(text);
  if (!at || std::ranges::find(kSchemes, scheme) == kSchemes.end()) return std::nullopt;
  return Proxy{scheme + "://" + core::to_string(*at), std::move(login), variable};
}

}  // namespace

std::string process_environment(const std::string& name) {
  const char* value = std::getenv(name.c_str());
  return value == nullptr ? "" : value;
}

Result<std::optional<Proxy>> proxy_for(const std::string& url, const Environment& environment) {
  const bool tls = lower_case(url).starts_with("https://");
  std::string variable = name_in_use(tls ? "HTTPS_PROXY" : "HTTP_PROXY", environment);
  if (variable.empty()) variable = name_in_use("ALL_PROXY", environment);
  const core::Address target = address_of(url, tls);
  if (variable.empty() || is_this_host(target.host)) return std::nullopt;
  const std::string exceptions = name_in_use("NO_PROXY", environment);
  if (!exceptions.empty() && is_listed(environment(exceptions), target)) return std::nullopt;
  if (auto proxy = parse_proxy(environment(variable), variable)) return proxy;
  return fail(Code::Invalid, variable +
                                 " in fettled's environment is not a proxy address (expected "
                                 "http://HOST:PORT, or the same with https, socks5 or socks5h)");
}

}  // namespace fettle::alerts
