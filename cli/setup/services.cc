#include "cli/setup/services.h"

#include <set>

#include "base/text.h"

namespace fettle::cli::setup {
namespace {

Asked asked_at(const Found& found, const core::Address& address) {
  return found.servers.contains(address) ? found.servers.at(address) : Asked{};
}

std::vector<Node> nodes_of(const Found& found, const Proxy& backend, Words& notes) {
  std::vector<Node> nodes;
  std::set<core::Address> addresses;
  std::set<std::string> names;
  std::map<std::string, Words> left_out;  // by reason
  for (const Server& server : backend.servers) {
    if (!server.address) {
      left_out["HAProxy names no fixed host and port."].push_back(server.name);
    } else if (server.options.tls) {
      left_out["Setup does not speak TLS. Write this service by hand, with `tls` (docs/spec.md)."]
          .push_back(server.name);
    } else if (!addresses.insert(*server.address).second || !names.insert(server.name).second) {
      left_out["Another server has the same address or name."].push_back(server.name);
    } else {
      nodes.push_back({.server = server.name,
                       .address = *server.address,
                       .backup = server.options.backup,
                       .asked = asked_at(found, *server.address)});
    }
  }
  for (const auto& [why, servers] : left_out) {
    notes.push_back("Left out of " + backend.name + ": " + few(servers) + ". " + why);
  }
  return nodes;
}

Identity common_identity(const std::vector<Node>& nodes) {
  Identity common;
  for (const Node& node : nodes) {
    const Identity& one = node.asked.identity;
    common.needs_key |= one.needs_key;
    common.lacks_health |= one.lacks_health;
    if (one.engine.empty()) continue;
    if (common.engine.empty()) {
      common.engine = one.engine;
      common.evidence = one.evidence;
      common.model = one.model;
    }
    if (one.engine != common.engine) {
      common.engine = "generic";
      common.evidence = "the servers run different engines";
    }
    if (one.model != common.model || common.engine == "generic") common.model.clear();
  }
  if (!common.engine.empty()) return common;
  common.engine = "generic";
  common.evidence = "no server answered as a known engine";
  return common;
}

bool is_engine(const Node& node) { return !node.asked.identity.engine.empty(); }

std::map<std::string, core::Address> servers_of(const std::vector<Node>& nodes) {
  std::map<std::string, core::Address> servers;
  for (const Node& node : nodes) servers[node.server] = node.address;
  return servers;
}

/// `be_chat` gives `chat`.
std::string service_name(std::string backend) {
  for (const std::string_view prefix : {"be_", "be-", "bk_", "backend_"}) {
    if (backend.starts_with(prefix) && backend != prefix) return backend.substr(prefix.size());
  }
  return backend;
}

std::vector<Service> from_backends(const Found& found, const Options& options, Words& notes) {
  std::vector<Service> services;
  std::map<std::map<std::string, core::Address>, std::size_t> by_servers;
  Words others;
  for (const Proxy& backend : found.haproxy.proxies) {
    const bool named = has(options.backends, backend.name);
    if (backend.servers.empty() || (!named && !options.backends.empty())) continue;
    const bool asked = is_candidate(backend, options);
    const std::vector<Node> nodes = asked ? nodes_of(found, backend, notes) : std::vector<Node>{};
    if (asked && nodes.empty()) continue;
    if (!named && std::ranges::none_of(nodes, is_engine)) {
      others.push_back(backend.name);
      continue;
    }
    const auto [at, fresh] = by_servers.emplace(servers_of(nodes), services.size());
    if (fresh) {
      services.push_back({.name = service_name(backend.name),
                          .socket = found.socket,
                          .requests = found.haproxy.chroot + found.haproxy.request_log,
                          .nodes = nodes});
    }
    Service& service = services[at->second];
    if (!has(service.backends, backend.name)) service.backends.push_back(backend.name);
    const bool heard = found.socket.starts_with('/') && reports_requests(found.haproxy, backend);
    if (!heard) service.requests.clear();
  }
  if (others.empty()) return services;
  notes.push_back("Backends left out: " + few(others) +
                  ". They are not in `mode http`, or no server answered as a known engine. "
                  "To choose backends yourself, pass --backend NAME for each.");
  return services;
}

/// Servers without HAProxy: those with the same engine and model are one service.
void add_loose(const Found& found, const Options& options, std::vector<Service>& services) {
  std::map<std::pair<std::string, std::string>, std::vector<Node>> groups;
  for (const core::Address& address : found.loose) {
    const Node node{.address = address, .asked = asked_at(found, address)};
    if (!is_engine(node) && !has(options.nodes, to_string(address))) continue;
    groups[{node.asked.identity.engine, node.asked.identity.model}].push_back(node);
  }
  for (const auto& [kind, nodes] : groups) {
    const auto& [engine, model] = kind;
    const std::string name = model.empty() ? engine : model.substr(model.rfind('/') + 1);
    services.push_back({.name = lower_case(name), .nodes = nodes});
  }
}

std::string unique_name(const std::string& wish, std::set<std::string>& taken) {
  std::string name = name_from(wish);
  for (int i = 2; !taken.insert(name).second; ++i) name = name_from(wish) + "-" + std::to_string(i);
  return name;
}

void give_names(std::vector<Service>& services) {
  std::set<std::string> service_names{"fettle"};  // the service of Fettle's own incidents
  std::set<std::string> node_names;
  std::multiset<std::string> servers;
  for (const Service& service : services) {
    for (const Node& node : service.nodes) servers.insert(node.server);
  }
  for (Service& service : services) {
    service.name = unique_name(service.name, service_names);
    for (Node& node : service.nodes) {
      const bool clear = !node.server.empty() && servers.count(node.server) == 1;
      const std::string own = node.server.empty() ? std::to_string(node.address.port) : node.server;
      node.name = unique_name(clear ? own : service.name + "-" + own, node_names);
    }
  }
}

/// The lasting conditions of core/guard_rails.h. `units` has the unit of every node.
void choose_drill(Service& service, const std::multiset<std::string>& units) {
  Words targets;
  for (const Node& node : service.nodes) {
    if (!node.asked.unit.empty() && units.count(node.asked.unit) == 1) targets.push_back(node.name);
  }
  if (service.socket.empty()) {
    service.no_drill = "Fettle does not steer its traffic";
  } else if (std::ranges::count(service.nodes, false, &Node::backup) < 2) {
    service.no_drill = "no other active server would carry the load";
  } else if (targets.empty()) {
    service.no_drill = "no node has a unit of its own on this host";
  } else if (targets.size() < service.nodes.size()) {
    service.drill_node = targets.front();
  }
}

void add_notes(const Service& service, Words& notes) {
  Words silent;
  for (const Node& node : service.nodes) {
    if (!node.asked.identity.answers) silent.push_back(node.name);
  }
  if (!silent.empty()) notes.push_back("No answer came from " + few(silent) + ".");
  if (service.identity.engine == "generic") {
    notes.push_back(service.name +
                    " gets no canary, so a hang behind a good /health may be missed. Set `engine` "
                    "if you know it.");
  }
  if (service.identity.needs_key) {
    notes.push_back(service.name + " asks for an API key. See the comment at `auth` in the spec.");
  }
  if (service.socket.empty()) {
    notes.push_back("Fettle cannot take the nodes of " + service.name + " out of traffic.");
  }
}

}  // namespace

bool is_candidate(const Proxy& backend, const Options& options) {
  return options.backends.empty() ? backend.http : has(options.backends, backend.name);
}

std::vector<Service> choose_services(const Found& found, const Options& options, Words& notes) {
  std::vector<Service> services = from_backends(found, options, notes);
  add_loose(found, options, services);
  give_names(services);
  std::multiset<std::string> units;
  for (const Service& service : services) {
    for (const Node& node : service.nodes) units.insert(node.asked.unit);
  }
  for (Service& service : services) {
    service.identity = common_identity(service.nodes);
    choose_drill(service, units);
    add_notes(service, notes);
  }
  return services;
}

}  // namespace fettle::cli::setup
