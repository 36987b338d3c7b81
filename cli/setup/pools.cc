#include "cli/setup/pools.h"

#include <set>

#include "base/text.h"
#include "cli/setup/edit/connection.h"

namespace fettle::cli::setup {
namespace {

bool has_engine(const Found& found, const Pool& pool) {
  return std::ranges::any_of(pool.servers, [&](const Server& server) {
    if (!server.address || !found.servers.contains(*server.address)) return false;
    return found.servers.at(*server.address).is_unguarded_engine();
  });
}

/// translate_servers() has left out a name of several containers, and said so.
bool names_replicas(const Pool& pool) {
  return std::ranges::any_of(pool.servers,
                             [](const Server& server) { return !server.address && server.listed; });
}

/// The proposed service that has a node at this address, or null.
const Service* service_at(const Plan& plan, const core::Address& address) {
  for (const Service& service : plan.services) {
    if (std::ranges::count(service.nodes, address, &Node::address) > 0) return &service;
  }
  return nullptr;
}

/// Why the pool cannot become a service; empty: it can.
std::string objection_to(const Pool& pool, const Plan& plan) {
  bool any = false;
  for (const Server& server : pool.servers) {
    if (!server.address) continue;
    any = true;
    const Service* other = service_at(plan, *server.address);
    if (other == nullptr) continue;
    return "its server " + to_string(*server.address) + " is a node of the service " + other->name +
           ". A node is steered in one place only, so this traffic still reaches a failed node.";
  }
  return any ? "" : "none of its servers has a fixed host and port.";
}

/// The name by which the operator knows the server's container. Empty: it has none.
std::string container_name(const Found& found, const Pool& pool, const Server& server) {
  const Container* own = container_at(found.containers, *server.address, false);
  if (own != nullptr && !pool.discover.empty()) return own->name;
  if (own != nullptr && server.listed && can_follow(*own)) return server.listed->host;
  const auto asked = found.servers.find(*server.address);
  const std::string in = asked == found.servers.end() ? "" : asked->second.container;
  return in.substr(in.rfind('/') + 1);
}

/// The servers that have an address, named as their containers, or else `chat-8001` or `chat-gpu2`
/// by what tells them apart.
Proxy backend_for(const Found& found, const Pool& pool, const std::string& name) {
  Proxy backend{.name = name, .http = true, .servers = pool.servers};
  std::erase_if(backend.servers, [](const Server& server) { return !server.address; });
  std::set<std::string> hosts;
  std::set<std::uint16_t> ports;
  std::multiset<std::string> containers;
  for (const Server& server : backend.servers) {
    containers.insert(container_name(found, pool, server));
    hosts.insert(server.listed.value_or(*server.address).host);
    ports.insert(server.listed.value_or(*server.address).port);
  }
  for (Server& server : backend.servers) {
    const core::Address at = server.listed.value_or(*server.address);
    server.name = container_name(found, pool, server);
    if (!server.name.empty() && containers.count(server.name) == 1) continue;
    server.name = name;
    if (hosts.size() > 1) server.name += "-" + at.host;
    if (hosts.size() == 1 || ports.size() > 1) server.name += "-" + std::to_string(at.port);
  }
  return backend;
}

/// choose_services() decides on engine, names, drill and notes, as it does for a backend.
Service service_for(const Found& found, const Options& options, const Pool& pool, Plan& plan) {
  constexpr std::size_t kStemBytesMax = 24;  // leaves room for the address in a node's name
  const std::string stem = name_from(pool.name).substr(0, kStemBytesMax);
  Found view{.socket = pool.file, .servers = found.servers, .containers = found.containers};
  for (std::size_t attempt = 1;; ++attempt) {  // ends: the plan has finitely many names
    const std::string name = attempt == 1 ? stem : stem + "-" + std::to_string(attempt);
    view.haproxy.proxies = {backend_for(found, pool, name)};
    Words notes;
    const Options only_this{.backends = {name}, .gateway = options.gateway};
    Service service = choose_services(view, only_this, notes, plan.services).at(0);
    if (std::ranges::count(plan.services, service.name, &Service::name) > 0) continue;
    plan.notes.insert(plan.notes.end(), notes.begin(), notes.end());
    service.backends.clear();
    service.socket.clear();
    for (Node& node : service.nodes) {  // known by its address
      const auto listed = std::ranges::find(pool.servers, node.address, &Server::address)->listed;
      node.server = listed || node.follows ? to_string(listed.value_or(node.address)) : "";
    }
    set_discovery(found.containers, pool.discover, service);
    return service;
  }
}

void add_pool(const Found& found, const Options& options, Pool pool, Balancer& used, Plan& plan) {
  if (const std::string why = objection_to(pool, plan); !why.empty()) {
    plan.notes.push_back(pool.place + ": " + pool.name + " is left out: " + why);
    return;
  }
  for (const Server& server : pool.servers) {
    if (server.address) continue;
    plan.notes.push_back("Left out of " + pool.name + ": " + server.name +
                         ". It has no fixed host and port.");
  }
  Service service = service_for(found, options, pool, plan);
  pool.service = service.name;
  plan.services.push_back(std::move(service));
  if (!pool.copy.empty()) plan.files.push_back({pool.file, pool.copy, false, pool.before});
  if (pool.logs) plan.files.push_back(*pool.logs);
  used.pools.push_back(std::move(pool));
}

/// A node is steered in one pool only, and that is worth most where it has peers. Pools that share
/// no server with a larger one keep their order.
std::vector<Pool> largest_first(std::vector<Pool> pools) {
  std::map<core::Address, std::size_t> largest;  // the size of the largest pool with that server
  for (const Pool& pool : pools) {
    for (const Server& server : pool.servers) {
      if (!server.address) continue;
      largest[*server.address] = std::max(largest[*server.address], pool.servers.size());
    }
  }
  std::ranges::stable_partition(pools, [&](const Pool& pool) {
    return std::ranges::none_of(pool.servers, [&](const Server& server) {
      return server.address && largest.at(*server.address) > pool.servers.size();
    });
  });
  return pools;
}

Change upstream_wanted(const std::string& place, const core::Address& address) {
  return {place + ": `proxy_pass` goes straight to " + to_string(address) +
              ", so Fettle can watch this server but not steer its traffic. With two or more "
              "engines, list them in an upstream, pass to its name, and run setup again:",
          {"upstream engines { least_conn; server " + to_string(address) + "; }"}};
}

}  // namespace

bool is_candidate(const Pool& pool, const Options& options) {
  return options.backends.empty() ? pool.http : has(options.backends, pool.name);
}

void add_pools(const Found& found, const Options& options, Plan& plan) {
  for (const Balancer& balancer : found.balancers) {
    Balancer used{.kind = balancer.kind, .title = balancer.title, .config = balancer.config};
    used.container = balancer.container;
    Words others;
    for (const Pool& pool : largest_first(balancer.pools)) {
      if (has(options.backends, pool.name) ||
          (is_candidate(pool, options) && has_engine(found, pool))) {
        add_pool(found, options, pool, used, plan);
      } else if (options.backends.empty() && !names_replicas(pool)) {
        others.push_back(pool.name);
      }
    }
    if (!others.empty()) {
      plan.notes.push_back("Left out of " + balancer.title + ": " + few(others) +
                           ". Setup found no inference engine there. To choose yourself, pass "
                           "--backend NAME for each.");
    }
    const auto is_steered = [](const Pool& pool) { return !pool.file.empty(); };
    if (std::ranges::any_of(used.pools, is_steered)) used.changes = balancer.changes;
    for (const Pool& pool : used.pools) {
      for (const Change& change : pool.changes) {
        if (std::ranges::count(used.changes, change) == 0) used.changes.push_back(change);
      }
    }
    for (const auto& [address, server] : balancer.direct) {
      if (service_at(plan, address) == nullptr) continue;
      const Change change = upstream_wanted(server.place, server.listed);
      if (std::ranges::count(used.changes, change) == 0) used.changes.push_back(change);
    }
    plan_connection(balancer.editable, options.edit, used, plan);
    plan.balancers.push_back(std::move(used));
  }
}

}  // namespace fettle::cli::setup
