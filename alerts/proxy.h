// Which proxy a receiver's URL is reached through: the one of https_proxy, http_proxy or all_proxy,
// unless the host is this one or no_proxy lists it. Fettle reads the variables itself, because
// libcurl's rules differ by version, send loopback to the proxy and ignore HTTP_PROXY.
#pragma once

#include <functional>
#include <optional>
#include <string>

#include "base/result.h"

namespace fettle::alerts {

struct Proxy {
  std::string url;       // `http://proxy:3128`, without the login: it may be shown
  std::string login;     // `user:password`, percent-encoded or not; never shown
  std::string variable;  // that names it
};

/// The value of a variable; empty if it is not set.
using Environment = std::function<std::string(const std::string& name)>;
std::string process_environment(const std::string& name);

/// Nothing: connect directly. No name is looked up. The error does not show the variable's value.
Result<std::optional<Proxy>> proxy_for(const std::string& url, const Environment& environment);

}  // namespace fettle::alerts
