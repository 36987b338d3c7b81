#include "core/engine/node_sources.h"

#include <algorithm>
#include <optional>
#include <set>

#include "base/text.h"
#include "core/health/at_directors.h"
#include "core/health/director_hosts.h"
#include "core/health/liveness.h"
#include "core/model/container_name.h"

namespace fettle::core {
namespace {

NodeSpec node_of_replica(const DiscoverSpec& discover, const std::string& container,
                         const std::string& its_name) {
  NodeSpec node;
  node.name = host_of_container(container);
  node.address = {.host = node.name, .port = static_cast<std::uint16_t>(discover.port)};
  node.host = discover.host;
  node.server = its_name + ":" + std::to_string(discover.port);
  node.unit = unit_of_container(container);
  node.follows_container = true;
  return node;
}

FoundNodes find_in_compose(const State& state, const ServiceSpec& service) {
  const DiscoverSpec& discover = service.discover;
  FoundNodes found;
  const auto report = state.replicas.find(service.name);
  if (report == state.replicas.end()) {
    if (!state.members.contains(discover.host))
      found.problem = "there is no member " + discover.host;
    return found;
  }
  const Replicas& replicas = report->second;
  found.complete = replicas.problem.empty();
  for (const auto& [container, name] : replicas.containers) {
    const std::string of = without_replica(container);
    const bool valid = of != container && is_container_name(name) && !name.contains('/');
    if (!valid || std::ranges::count(discover.compose, of) == 0) continue;
    const NodeSpec node = node_of_replica(discover, container, name);
    found.nodes.emplace(node.name, node);
  }
  // Once there are nodes, their own verdicts and probes say what is wrong.
  if (found.nodes.empty() && service.nodes.empty()) {
    found.problem = found.complete ? discover.host + " has no container of the Compose service " +
                                         joined(discover.compose, " or ")
                                   : replicas.problem;
  }
  return found;
}

/// `chat-a` for HAProxy's server `a`, `chat-10.0.0.1-8000` for an address.
std::string name_of_server(const ServiceSpec& service, std::string server) {
  std::erase_if(server, [](char c) { return c == '[' || c == ']'; });
  std::ranges::replace(server, ':', '-');
  return server.starts_with(service.name + "-") ? server : service.name + "-" + server;
}

/// A server that has lost its address, as by a name server's failure, keeps the last one.
void add_listed_nodes(const ServiceSpec& service, const DirectorView& view, FoundNodes& found) {
  for (NodeSpec node : service.nodes) {
    const auto server = view.servers.find(node.name);
    if (server == view.servers.end() && !view.others.contains(node.server)) continue;
    if (server != view.servers.end()) {
      node.address = parse_address(server->second.address).value_or(node.address);
    }
    found.nodes.emplace(node.name, node);
  }
}

void add_other_servers(const ServiceSpec& service, const DirectorView& view, FoundNodes& found) {
  for (const auto& [server, at] : view.others) {
    const std::optional<Address> address = parse_address(at);
    if (!address) continue;
    NodeSpec node;
    node.name = name_of_server(service, server);
    node.address = *address;
    node.server = server;
    found.nodes.emplace(node.name, node);
  }
}

/// A node is listed while one of the load balancers has it.
FoundNodes find_at_balancers(const State& state, const ServiceSpec& service) {
  FoundNodes found;
  found.complete = true;
  for (const std::string& host : director_hosts(state, service)) {
    const DirectorView* view = readable_view(state, host, service.name);
    if (view == nullptr || !is_live(state, host)) {
      found.complete = false;
      continue;
    }
    found.complete = found.complete && view->others.size() < kFoundMax;
    add_listed_nodes(service, *view, found);
    add_other_servers(service, *view, found);
  }
  return found;
}

}  // namespace

FoundNodes find_nodes(const State& state, const ServiceSpec& service) {
  return service.discover.from == NodeSource::Compose ? find_in_compose(state, service)
                                                      : find_at_balancers(state, service);
}

std::string source_in_words(const ServiceSpec& service) {
  return service.discover.from == NodeSource::Compose ? "Compose"
                                                      : service.traffic.title + "'s list";
}

}  // namespace fettle::core
