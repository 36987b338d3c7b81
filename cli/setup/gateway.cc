#include "cli/setup/gateway.h"

#include "base/text.h"
#include "core/model/ip_range.h"
#include "core/model/spec/gateway_watch.h"
#include "spec/forms.h"

namespace fettle::cli::setup {
namespace {

/// For a client on this host.
std::string reached_at(const core::Address& listen) {
  return to_string(is_wildcard(listen.host) ? core::Address{"127.0.0.1", listen.port} : listen);
}

Change change_at_haproxy(const Service& service) {
  return {"In HAProxy's backend " + joined(service.backends) +
              ", replace the `server` lines by this one, and reload HAProxy. Keep `timeout "
              "server` above 2 minutes, for which a request may wait for a restart:",
          {"server fettle " + reached_at(*service.listen)}};
}

Change change_at_pool(const Service& service, const Balancer& balancer, const Pool& pool) {
  const std::string at = reached_at(*service.listen);
  Change change{pool.place + ": "};
  if (balancer.kind == "nginx") {
    change.text += "replace the `server` lines of the upstream " + pool.name +
                   " by this one, and reload nginx. Its locations need `proxy_buffering off`, and "
                   "a `proxy_read_timeout` above 2 minutes:";
    change.lines = {"server " + at + " max_fails=0;"};
  } else if (balancer.kind == "traefik") {
    change.text += "replace the `servers` of the service " + pool.name + " by this one:";
    change.lines = {"- url: http://" + at};
  } else {
    change.text += "keep one entry for the model " + pool.name + ", with this line, and restart " +
                   balancer.title + ":";
    change.lines = {"api_base: http://" + at + "/v1"};
  }
  return change;
}

void add_changes(const Service& service, Plan& plan) {
  const auto [balancer, pool] = pool_of(plan.balancers, service.name);
  std::vector<Change>& changes = plan.gateway_changes;
  if (!service.backends.empty()) return changes.push_back(change_at_haproxy(service));
  if (pool == nullptr) {
    return changes.push_back({"Send the clients of " + service.name + " to http://" +
                              to_string(*service.listen) + "/v1"});
  }
  changes.push_back(change_at_pool(service, *balancer, *pool));
  if (balancer->container.empty()) return;
  const std::string& host = service.listen->host;
  if (!core::is_loopback(host) && !is_wildcard(host)) return;
  changes.push_back({balancer->title +
                     " runs in a container. Unless that has the host's network, " +
                     "it does not reach 127.0.0.1. Pass --gateway IP:PORT with the host's " +
                     "address in the container's network."});
}

}  // namespace

Result<core::Address> read_listen_address(const std::string& option, const std::string& text) {
  if (auto address = spec::read_listener(text)) return address;
  return fail(Code::Invalid, option + " '" + ascii(text) +
                                 "' is not valid. Expected IP:PORT, or a port on loopback. For "
                                 "all addresses of this host: 0.0.0.0:PORT.");
}

bool is_wildcard(const std::string& ip) { return ip.find_first_not_of("0.:") == std::string::npos; }

std::optional<std::string> gateway_in_use(const spec::MemberFile& member) {
  const auto allows = [&](const char* word) {
    return member.allow.contains(word) && !member.allow.at(word).empty();
  };
  const std::array others{"haproxy", "nginx", "traefik", "litellm", "file"};
  if (!allows(core::kGatewayKind) || std::ranges::any_of(others, allows)) return std::nullopt;
  const std::string& first = member.allow.at(core::kGatewayKind).front();
  return read_listen_address("", first) ? first : "";  // it may be a pattern
}

Status use_gateway(const Found& found, const std::string& wanted, Plan& plan) {
  std::set<std::uint16_t> used = found.ports;
  used.insert({core::kApiPort, core::kClusterPort});
  core::Address at{"127.0.0.1", spare_port(used)};
  if (!wanted.empty()) {
    FETTLE_TRY(at, read_listen_address("--gateway", wanted));
  }
  if (used.contains(at.port)) {
    plan.obstacle = "The gateway's port " + std::to_string(at.port) +
                    " is in use. Choose another with --gateway ADDR.";
    used.erase(at.port);
  }
  for (Service& service : plan.services) {
    while (at.port < UINT16_MAX && used.contains(at.port)) ++at.port;
    used.insert(at.port);
    service.listen = at;
    add_changes(service, plan);
    service.backends.clear();
    service.socket.clear();
    for (Node& node : service.nodes) {
      node.server.clear();
      node.by_name = false;
    }
  }
  plan.balancers.clear();
  plan.files.clear();
  plan.connection.reset();
  return {};
}

void offer_gateway(Plan& plan) {
  if (plan.services.empty()) return;
  const bool balanced = std::ranges::any_of(plan.services, [&](const Service& service) {
    return !service.backends.empty() || pool_of(plan.balancers, service.name).second != nullptr;
  });
  plan.gateway_offer =
      std::string("With Fettle's gateway, an answer goes on when its server dies. ") +
      (balanced ? "It would be the one upstream of your load balancer. To see the lines to change"
                : "It needs no other load balancer. To see that proposal") +
      ", run: fettle setup --gateway --dry-run";
}

}  // namespace fettle::cli::setup
