#include "cli/up/servers.h"

#include <algorithm>
#include <set>

#include "base/text.h"
#include "cli/setup/services.h"
#include "spec/forms.h"

namespace fettle::cli::up {
namespace {

/// A login in a URL is a secret.
std::string without_login(const std::string& url) {
  const std::size_t at = url.rfind('@');
  return printable(at == std::string::npos ? url : "..." + url.substr(at));
}

/// What to write in the place of a URL that was refused.
std::string url_advice(const std::string& url, spec::Scheme scheme) {
  constexpr std::string_view kSchemeEnd = "://";
  if (url.contains(',')) return "Separate the URLs with spaces.";
  if (core::parse_address("localhost:" + url) && !url.contains(':')) {
    return "For a server on this host, write http://127.0.0.1:" + url;
  }
  if (const std::size_t end = url.find(kSchemeEnd); end != std::string::npos) {
    const std::string start = url.substr(0, url.find('/', end + kSchemeEnd.size()));
    if (spec::read_address(start, scheme)) return "Write " + printable(start);
  }
  return "Expected http://HOST:PORT or https://HOST:PORT.";
}

Result<Server> read_url(const std::string& url) {
  const std::string lower = spec::with_lower_case_scheme(url);
  const bool https = lower.starts_with("https://");
  const spec::Scheme scheme = https ? spec::Scheme::Https : spec::Scheme::Http;
  const auto address = spec::read_address(lower, scheme);
  if (address) return Server{.address = *address, .https = https};
  const std::string& cause = address.error().what;
  return fail(Code::Invalid, "'" + without_login(url) + "' is not a server's URL" +
                                 (cause.empty() ? "" : ": " + cause) + ". " +
                                 url_advice(lower, scheme));
}

Status check_tls(const Server& server) {
  const auto& tls = server.identity.tls;
  if (!tls) return {};
  if (!server.https) {
    return fail(Code::Invalid,
                server.url() + " speaks TLS. Write https://" + to_string(server.address));
  }
  if (tls->needs_client_cert) {
    return fail(Code::Invalid, server.url() +
                                   " asks for a client certificate, and `fettle up` has none. "
                                   "Use `fettle setup --gateway`.");
  }
  if (tls->problem.empty()) return {};
  return fail(Code::Invalid, "The certificate of " + server.url() + " was not verified (" +
                                 printable(tls->problem) +
                                 "). Pass its CA with --tls-ca FILE, and use the host name that "
                                 "the certificate has.");
}

Result<std::string> why_no_response(const Server& server) {
  const std::string plain = "http://" + to_string(server.address);
  switch (server.identity.no_response) {
    case setup::NoResponse::Refused:
      return "nothing listens at that port";
    case setup::NoResponse::HangsUp:
      return "it closes each connection" +
             (server.https ? " (if it has no TLS, write " + plain + ")" : "");
    case setup::NoResponse::NotTls:
      if (!server.https) return "what listens there does not speak HTTP (is the port right?)";
      return fail(Code::Invalid, "The TLS handshake with " + server.url() +
                                     " fails. If the server speaks plain HTTP, write " + plain);
    case setup::NoResponse::Silent:
      break;
  }
  return "it does not respond";
}

}  // namespace

Result<std::vector<Server>> read_urls(const std::vector<std::string>& urls) {
  if (urls.size() > kUrlsMax) {
    return fail(Code::Invalid, "`fettle up` takes at most " + std::to_string(kUrlsMax) + " URLs.");
  }
  std::vector<Server> servers;
  std::multiset<std::string> hosts;
  for (const std::string& url : urls) {
    FETTLE_TRY(Server server, read_url(url));
    if (std::ranges::count(servers, server.address, &Server::address) > 0) {
      return fail(Code::Invalid,
                  to_string(server.address) + " is named twice. Name each server once.");
    }
    hosts.insert(server.address.host);
    servers.push_back(std::move(server));
  }
  std::set<std::string> names;
  for (Server& server : servers) {
    const std::string& host = server.address.host;
    std::string name = host.contains(':') ? "ip6-" + host : host;
    if (hosts.count(host) > 1) name += "-" + std::to_string(server.address.port);
    server.name = setup::unique_name(name, names);
  }
  return servers;
}

Result<std::string> why_not_up(const Server& server) {
  const setup::Identity& is = server.identity;
  FETTLE_CHECK(check_tls(server));
  if (server.numeric.port == 0) return "its name has no address";
  if (!is.answers) return why_no_response(server);
  if (is.is_gateway) {
    return fail(Code::Invalid,
                server.url() + " is a Fettle gateway. Name the inference servers themselves.");
  }
  if (is.starting) return "it is starting";
  if (!is.engine.empty() || is.needs_key) return "";
  return fail(Code::Invalid, server.url() +
                                 " responds, but not as an inference server: it lists no models "
                                 "at /v1/models. Check the port.");
}

}  // namespace fettle::cli::up
