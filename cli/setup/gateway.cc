#include "cli/setup/gateway.h"

#include <format>

#include "base/text.h"
#include "core/model/ip_range.h"
#include "core/model/spec/gateway_watch.h"
#include "spec/forms.h"

namespace fettle::cli::setup {
namespace {

/// For a client on this host.
std::string reached_at(const core::Address& listen) {
  return to_string(spec::is_wildcard(listen.host) ? core::Address{"127.0.0.1", listen.port}
                                                  : listen);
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

void note_weights(const std::string& name, const std::vector<Server>& servers, Plan& plan) {
  std::set<std::string> weights;
  for (const Server& one : servers) {
    weights.insert(one.options.weight.empty() ? "1" : one.options.weight);
  }
  const bool limited =
      std::ranges::any_of(servers, [](const Server& one) { return one.options.limited; });
  if (weights.size() < 2 && !limited) return;
  plan.notes.push_back("The servers' weights and connection limits in " + name +
                       " are dropped. The gateway sends a request where it starts soonest.");
}

void note_weights(const Found& found, const Service& service, Plan& plan) {
  for (const Proxy& backend : found.haproxy.proxies) {
    if (has(service.backends, backend.name)) note_weights(backend.name, backend.servers, plan);
  }
  const Pool* pool = pool_of(plan.balancers, service.name).second;
  if (pool != nullptr) note_weights(pool->name, pool->servers, plan);
}

/// The gateway tells the services of one listener apart by their models.
bool can_share_listener(const std::vector<Service>& services) {
  std::set<std::string> models;
  return std::ranges::all_of(services, [&](const Service& service) {
    const Identity& is = service.identity;
    return !is.has_own_api && models.insert(is.several_models ? "" : is.model).second;
  });
}

void add_changes(const Service& service, const std::string& own_host, Plan& plan) {
  const auto [balancer, pool] = pool_of(plan.balancers, service.name);
  std::vector<Change>& changes = plan.gateway_changes;
  if (!service.backends.empty()) return changes.push_back(change_at_haproxy(service));
  if (pool == nullptr) {
    std::string url = client_url(*service.listen, own_host);
    if (service.identity.has_own_api) url.erase(url.rfind('/'));
    changes.push_back({"Send the clients of " + service.name + " to " + url});
    const auto is_of_compose = [](const Node& node) { return node.asked.container.contains('/'); };
    if (core::is_loopback(service.listen->host) &&
        std::ranges::any_of(service.nodes, is_of_compose)) {
      changes.push_back(
          {"No container reaches that address, so a front end in Compose would bypass Fettle. To "
           "keep every client's address, decline this setup, and run this in the project's folder:",
           {"fettle setup --in-place --receiver URL && docker compose up -d"}});
    }
    return;
  }
  changes.push_back(change_at_pool(service, *balancer, *pool));
  if (balancer->container.empty()) return;
  const std::string& host = service.listen->host;
  if (!core::is_loopback(host) && !spec::is_wildcard(host)) return;
  changes.push_back({balancer->title +
                     " runs in a container. Unless that has the host's network, " +
                     "it does not reach 127.0.0.1. Pass --gateway IP:PORT with the host's " +
                     "address in the container's network."});
}

std::string only_node_note(const Service& service) {
  const std::string start = service.name + " has one node, so it needs no load balancer. Fettle ";
  const Asked& asked = service.nodes.front().asked;
  if (asked.auto_removed) return start + "watches it and alerts.";
  const std::string unit = asked.restarts();
  return start + (unit.empty() ? "watches it and alerts. A restart needs a unit or a container."
                               : "watches it, and restarts " + unit + " when it fails.");
}

}  // namespace

std::optional<std::string> gateway_in_use(const spec::MemberFile& member) {
  const auto allows = [&](const char* word) {
    return member.allow.contains(word) && !member.allow.at(word).empty();
  };
  const std::array others{"haproxy", "nginx", "traefik", "litellm", "file"};
  if (!allows(core::kGatewayKind) || std::ranges::any_of(others, allows)) return std::nullopt;
  const std::string& first = member.allow.at(core::kGatewayKind).front();
  return !first.contains('*') && spec::read_listener(first) ? first : "";  // it may be a pattern
}

std::string client_url(core::Address listen, const std::string& own_host) {
  if (spec::is_wildcard(listen.host)) listen.host = own_host;
  return "http://" + to_string(listen) + "/v1";
}

bool lacks_balancer(const Found& found, const Plan& plan) {
  const auto is_balanced = [&](const Service& service) {
    const auto is_passed_to = [&](const Node& node) {
      return std::ranges::any_of(found.balancers, [&](const Balancer& balancer) {
        return balancer.direct.contains(node.address);
      });
    };
    return !service.backends.empty() || pool_of(plan.balancers, service.name).second != nullptr ||
           std::ranges::any_of(service.nodes, is_passed_to);
  };
  const bool unread = found.other_balancer || std::ranges::any_of(found.balancers, [](auto& one) {
                        return one.config.empty();
                      });
  return !plan.services.empty() && !unread && std::ranges::none_of(plan.services, is_balanced);
}

Status use_gateway(const Found& found, const Options& options, Plan& plan) {
  const std::string& wanted = *options.gateway;
  std::set<std::uint16_t> used = found.ports;
  used.insert({core::kApiPort, core::kClusterPort});
  core::Address at{"127.0.0.1", spare_port(used)};
  if (!wanted.empty()) {
    FETTLE_TRY(at, spec::read_listen_option(options.listen_flag(), wanted));
  }
  if (used.contains(at.port)) {
    plan.obstacle = "The gateway's port " + std::to_string(at.port) +
                    " is in use. Choose another with --listen ADDR, or stop what listens there.";
    used.erase(at.port);
  }
  const bool shared = options.one_listener && can_share_listener(plan.services);
  if (spec::is_wildcard(at.host) && !plan.services.empty()) {
    plan.notes.emplace_back("The gateway listens on all addresses, and has no login of its own.");
  } else if (wanted.empty() && !options.cluster.empty() && !plan.services.empty()) {
    plan.notes.push_back(std::format(
        "The gateway serves only its own host. For clients on others, pass --listen 0.0.0.0:{}, or "
        "later put that address into `traffic.listen` and each host's `allow.gateway`.",
        at.port));
  }
  for (Service& service : plan.services) {
    while (at.port < UINT16_MAX && used.contains(at.port)) ++at.port;
    if (!shared) used.insert(at.port);
    service.listen = at;
    if (service.identity.has_own_api && !core::is_loopback(at.host) && service.paths.empty())
      plan.notes.push_back(service.name + ": " + kOnlyKnownPaths);
    note_weights(found, service, plan);
    add_changes(service, options.address.empty() ? found.host_name : options.address, plan);
  }
  leave_balancers(plan);
  return {};
}

void leave_balancers(Plan& plan) {
  for (Service& service : plan.services) {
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
}

void note_unbalanced_services(Plan& plan) {
  bool has_replicas = false;
  for (const Service& service : plan.services) {
    if (!service.backends.empty() || pool_of(plan.balancers, service.name).second != nullptr)
      continue;
    if (service.nodes.size() == 1) {
      plan.notes.push_back(only_node_note(service));
    } else {
      has_replicas = true;
    }
  }
  if (!has_replicas) return;
  plan.notes.emplace_back(
      "To steer traffic at a load balancer that you have, list the engines there and run setup "
      "again. A gateway of your own can read them from a file: `traffic: {kind: file}`.");
}

void offer_gateway(Plan& plan) {
  if (plan.services.empty()) return;
  const bool balanced = std::ranges::any_of(plan.services, [&](const Service& service) {
    return !service.backends.empty() || pool_of(plan.balancers, service.name).second != nullptr;
  });
  plan.gateway_offer =
      std::string("With Fettle's gateway, a response goes on when its server crashes. ") +
      (balanced ? "It would be the one upstream of your load balancer. To see the lines to change"
                : "It needs no other load balancer. To see that proposal") +
      ", run: fettle setup --gateway --dry-run";
}

}  // namespace fettle::cli::setup
