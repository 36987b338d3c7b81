#include "cli/up/servers.h"

#include <algorithm>
#include <set>

#include "base/text.h"
#include "cli/setup/services.h"

namespace fettle::cli::up {
namespace {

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

std::vector<Server> named_servers(const std::vector<spec::ServerUrl>& urls) {
  std::vector<Server> servers;
  std::multiset<std::string> hosts;
  for (const spec::ServerUrl& url : urls) {
    hosts.insert(url.address.host);
    servers.push_back({.address = url.address, .https = url.https});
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
  return "";
}

core::Duration wait_for_earlier_port(const Server& before,
                                     const std::vector<std::uint16_t>& other_ports,
                                     const Server& up) {
  constexpr core::Duration kForKnownOther = std::chrono::minutes(15);
  constexpr core::Duration kForNewModel = std::chrono::seconds(30);
  if (std::ranges::count(other_ports, up.address.port) > 0 ||
      (up.identity.has_own_api && !before.identity.has_own_api))
    return kForKnownOther;
  return up.identity.listed_model == before.identity.listed_model ? core::Duration{0}
                                                                  : kForNewModel;
}

}  // namespace fettle::cli::up
