#include "cli/setup/services.h"

#include <set>
#include <span>

#include "base/text.h"
#include "cli/setup/access_advice.h"
#include "cli/setup/membership/model_match.h"
#include "cli/setup/model_list.h"
#include "cli/setup/restart_advice.h"
#include "core/model/metrics_flag.h"
#include "spec/edit/new_service.h"

namespace fettle::cli::setup {
namespace {

Asked asked_at(const Found& found, const core::Address& address) {
  return found.servers.contains(address) ? found.servers.at(address) : Asked{};
}

bool follows_container(const Found& found, const Node& node) {
  const Container* container = container_at(found.containers, node.address, false);
  if (container == nullptr || !can_follow(*container) || node.asked.container.empty()) return false;
  return !node.slot && (node.by_name || !is_fixed_at(*container, node.address.host));
}

bool answers_plain_http(const Found& found, const Server& server) {
  if (!server.address) return false;
  const Identity identity = asked_at(found, *server.address).identity;
  return identity.answers && !identity.tls;
}

bool is_silent_name(const Found& found, const Server& server) {
  return server.address && server.resolved && found.servers.contains(*server.address) &&
         !found.servers.at(*server.address).identity.answers;
}

/// A server that answers only at the address that HAProxy reports gets that in place of its name.
std::vector<Server> as_they_answer(const Found& found, std::vector<Server> servers) {
  for (Server& server : servers) {
    const auto& resolved = server.resolved;
    if (resolved && is_silent_name(found, server) && asked_at(found, *resolved).identity.answers) {
      server.listed = std::exchange(server.address, resolved);
    }
  }
  return servers;
}

std::vector<Node> nodes_of(const Found& found, const Proxy& backend, Words& notes) {
  const std::vector<Server> all = as_they_answer(found, backend.servers);
  const bool plain =
      std::ranges::any_of(all, [&](const Server& one) { return answers_plain_http(found, one); });
  std::vector<Node> nodes;
  std::set<core::Address> addresses;
  std::set<std::string> names;
  std::map<std::string, Words> left_out;  // by reason
  for (const Server& server : all) {
    if (!server.address && server.slot) {
      left_out["HAProxy reports no address for these slots of a `server-template`."].push_back(
          server.name);
    } else if (!server.address) {
      left_out["HAProxy names no fixed host and port."].push_back(server.name);
    } else if (plain && asked_at(found, *server.address).identity.tls) {
      left_out["They speak TLS and the others do not, but `tls` holds for a whole service."]
          .push_back(server.name);
    } else if (!addresses.insert(*server.address).second || !names.insert(server.name).second) {
      left_out["Another server has the same address or name."].push_back(server.name);
    } else {
      nodes.push_back({.server = server.name,
                       .address = *server.address,
                       .backup = server.options.backup,
                       .asked = asked_at(found, *server.address),
                       .slot = server.slot,
                       .by_name = server.listed.has_value()});
      nodes.back().follows = follows_container(found, nodes.back());
    }
  }
  for (const auto& [why, servers] : left_out) {
    notes.push_back("Left out of " + backend.name + ": " + few(servers) + ". " + why);
  }
  return nodes;
}

/// Adds what one node needs to what its service needs. Of TLS it keeps what a server has shown,
/// and of that a problem.
void add_needs(Identity& common, const Identity& one) {
  common.needs_key |= one.needs_key;
  common.hidden_by_key |= one.hidden_by_key;
  if (common.health_path == Identity{}.health_path) common.health_path = one.health_path;
  common.is_litellm |= one.is_litellm;
  common.several_models |= one.several_models;
  if (common.refusal.empty()) common.refusal = one.refusal;
  if (common.key_source.empty()) common.key_source = one.key_source;
  if (one.tls) {
    const bool shown = one.answers || one.tls->needs_client_cert;
    if (!common.tls || (shown && common.tls->problem.empty())) common.tls = one.tls;
  }
}

bool is_engine(const Node& node) { return node.asked.is_unguarded_engine(); }

/// For servers that are left out: says so if a key or TLS may hide an engine. False: neither does.
bool note_access(const std::string& what, const std::string& service, const std::string& option,
                 const std::vector<Node>& nodes, Words& notes) {
  const Identity is = common_identity(nodes);
  const bool answers =
      std::ranges::any_of(nodes, [](const Node& node) { return node.asked.identity.answers; });
  if (!is.needs_key && (!is.tls || answers)) return false;
  std::string text = what + " is left out: setup cannot tell whether it serves a model. ";
  Words lines;
  if (is.needs_key) {
    text += key_advice(service, is) + " ";
    lines.push_back(auth_line(service));
  }
  if (is.tls) {
    text += tls_advice(service, *is.tls) + (answers ? " " : " None of them responded. ");
    lines.push_back(tls_line(service, *is.tls));
  }
  notes.push_back(text + "To watch it, pass " + option + ". Its service needs `" +
                  joined(lines, "` and `") + "`.");
  return true;
}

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
      const std::string name = name_from(service_name(backend.name));
      if (!note_access(backend.name, name, "--backend " + backend.name, nodes, notes)) {
        others.push_back(backend.name);
      }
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
                  ". They are not in `mode http`, or have no inference engine that setup knows. "
                  "To choose backends yourself, pass --backend NAME for each.");
  return services;
}

/// Its unit or container, as a name: `chat` for `anna/chat.service` and `ai/chat`. Empty: none.
std::string runner_name(const Asked& asked) {
  const Words parts = split(asked.container.empty() ? asked.unit : asked.container, "/");
  if (parts.empty()) return "";
  const std::string& name = parts[std::min<std::size_t>(1, parts.size() - 1)];
  return name.substr(0, name.rfind(".service"));
}

/// Empty: nothing is known of the server.
std::string name_of_loose(const Asked& asked, bool by_runner) {
  if (by_runner && !runner_name(asked).empty()) return runner_name(asked);
  const Identity& is = asked.identity;
  if (is.engine.empty() && !is.has_own_api) return "";
  return spec::edit::usual_service_name(
      {.engine = is.engine, .model = is.model, .has_own_api = is.has_own_api});
}

/// Clients reach the replicas of a Compose service by its one name, and any other server by an
/// address of its own.
std::string shared_address(const Found& found, const Node& node) {
  const Container* container = container_at(found.containers, node.address, false);
  if (!node.follows || container->service.empty()) return to_string(node.address);
  return container->project + "/" + container->service;
}

/// Says how to join two services that may have one model. `loose`: those of add_loose().
void note_possible_replicas(std::span<const Service> loose, Words& notes) {
  for (std::size_t i = 1; i < loose.size(); ++i) {
    const Node& before = loose[i - 1].nodes.front();
    const Node& node = loose[i].nodes.front();
    const Identity& one = before.asked.identity;
    const Identity& other = node.asked.identity;
    const std::string both = to_string(before.address) + " and " + to_string(node.address);
    if (only_share_file_name(one, other)) return notes.push_back(about_shared_file_name(both, one));
    if (one.engine != other.engine || may_be_replicas(one, other) ||
        serves_same_model(one, other).has_value())
      continue;
    notes.push_back(hides_model(one) || hides_model(other)
                        ? both +
                              " are separate services, since an API key hides a model. To compare "
                              "them, pass their URLs and --api-key-file."
                        : both + " list different models, so they are separate services. " +
                              kHowToNameReplicas + " Or list both under one service in the spec.");
    return;
  }
}

/// Servers without a load balancer. Those with the same engine and model are one service, unless
/// the options say that no gateway will join them.
void add_loose(const Found& found, const Options& options, std::vector<Service>& services,
               Words& notes) {
  const bool stay_apart = options.no_gateway || options.in_place;
  std::map<std::tuple<std::string, std::string, bool>, std::map<std::string, std::vector<Node>>>
      kinds;
  for (const core::Address& address : found.loose) {
    Node node{.address = address, .asked = asked_at(found, address)};
    if (node.asked.is_of_up) continue;
    node.follows = follows_container(found, node);
    const std::string where = to_string(address);
    if (!is_engine(node) && !has(options.nodes, where)) {
      note_access(where, name_from(""), "--node " + where, {node}, notes);
      continue;
    }
    const Identity& is = node.asked.identity;
    auto& groups = kinds[{is.engine, is.model, is.tls.has_value()}];
    const auto peers = std::ranges::find_if(groups, [&](const auto& group) {
      return !stay_apart && may_be_replicas(group.second.front().asked.identity, is);
    });
    (peers == groups.end() ? groups[shared_address(found, node)] : peers->second).push_back(node);
  }
  const std::size_t balanced = services.size();
  for (const auto& [kind, groups] : kinds) {
    for (const auto& [shared, nodes] : groups) {
      // The model would not tell several apart, and in place it may change.
      const bool by_runner = groups.size() > 1 || options.in_place;
      services.push_back({.name = name_of_loose(nodes.front().asked, by_runner), .nodes = nodes});
      std::vector<core::Address> addresses;
      for (const Node& node : nodes) addresses.push_back(node.address);
      if (!std::ranges::all_of(nodes, &Node::follows)) continue;
      set_discovery(found.containers, services_to_discover(found.containers, addresses),
                    services.back());
    }
  }
  if (!stay_apart) note_possible_replicas(std::span(services).subspan(balanced), notes);
}

/// As the operator knows it: by its name at the load balancer, else by its container.
std::string own_name(const Node& node) {
  if (!node.server.empty()) return node.server;
  return node.asked.container.substr(node.asked.container.rfind('/') + 1);
}

void give_names(std::vector<Service>& services, const std::vector<Service>& earlier) {
  std::set<std::string> service_names{"fettle"};  // the service of Fettle's own incidents
  std::set<std::string> node_names;
  std::multiset<std::string> own_names;
  for (const Service& service : earlier) {
    for (const Node& node : service.nodes) node_names.insert(node.name);
  }
  for (const Service& service : services) {
    for (const Node& node : service.nodes) {
      if (node.name.empty()) own_names.insert(own_name(node));
      node_names.insert(node.name);
    }
  }
  for (Service& service : services) {
    service.name = unique_name(service.name, service_names);
    for (Node& node : service.nodes) {
      if (!node.name.empty()) continue;  // a replica
      std::string own = own_name(node);
      const bool clear = !own.empty() && own_names.count(own) == 1 && !node_names.contains(own);
      if (own.empty()) own = std::to_string(node.address.port);
      node.name = unique_name(clear ? own : service.name + "-" + own, node_names);
    }
  }
}

/// The lasting conditions of core/planned/guard_rails.h. `units` has the unit of every node.
void choose_drill(Service& service, const std::multiset<std::string>& units) {
  Words targets;
  for (const Node& node : service.nodes) {
    const std::string own = node.asked.restarts();
    if (!own.empty() && units.count(own) == 1 && !node.asked.auto_removed) {
      targets.push_back(node.name);
    }
  }
  if (service.socket.empty() && !service.at_gateway) {
    service.no_drill = "Fettle does not steer its traffic";
  } else if (std::ranges::count(service.nodes, false, &Node::backup) < 2) {
    service.no_drill = "no other active server would carry the load";
  } else if (targets.empty()) {
    service.no_drill = "no node has a unit or a lasting container of its own on this host";
  } else if (targets.size() < service.nodes.size()) {
    service.drill_node = targets.front();
  }
}

void add_access_notes(const Service& service, Words& notes) {
  const Identity& is = service.identity;
  if (is.needs_key && service.has_key) {
    notes.push_back(service.name + ": The servers refuse the API key. Correct " + kKeyPath + ".");
  } else if (is.needs_key) {
    notes.push_back(service.name + ": " + key_advice(service.name, is) + " Then uncomment `" +
                    auth_line(service.name) + "` in " + kSpecPath +
                    ", and run `systemctl reload fettled`.");
  }
  if (is.tls) {
    notes.push_back(service.name + ": " + tls_advice(service.name, *is.tls) + " The spec has `" +
                    tls_line(service.name, *is.tls) + "`.");
  }
}

void add_metrics_note(const Service& service, Words& notes) {
  std::map<std::string, Words> without;  // nodes, by engine
  for (const Node& node : service.nodes) {
    if (node.asked.identity.lacks_progress)
      without[node.asked.identity.engine].push_back(node.name);
  }
  for (const auto& [engine, nodes] : without) {
    notes.push_back("No metrics at " + few(nodes) + ". " + core::metrics_advice(engine));
  }
}

void add_notes(const Service& service, Words& notes) {
  Words silent;
  for (const Node& node : service.nodes) {
    if (!node.asked.identity.answers) silent.push_back(node.name);
  }
  if (!silent.empty()) notes.push_back("No response came from " + few(silent) + ".");
  for (const Node& node : service.nodes) {
    if (node.asked.auto_removed) notes.push_back(auto_removal_warning(node.asked.container));
  }
  if (service.identity.engine == "generic" && !service.identity.judges_work) {
    notes.push_back(service.name +
                    " gets no canary, so a hang behind a good /health may be missed. Set `engine` "
                    "if you know it.");
  }
  if (std::ranges::any_of(service.nodes, &Node::slot)) {
    notes.push_back(service.name +
                    ": HAProxy fills its servers from DNS, and the spec has the addresses of now. "
                    "Run `fettle setup --replace` when they change.");
  }
  const auto is_starting = [](const Node& node) { return node.asked.identity.starting; };
  if (service.identity.has_own_api && std::ranges::any_of(service.nodes, is_starting)) {
    notes.push_back(service.name +
                    " is still starting, so its health path has not passed. Fettle restarts no "
                    "node before it has.");
  }
  add_access_notes(service, notes);
  add_metrics_note(service, notes);
  if (service.socket.empty() && !service.at_gateway) {
    notes.push_back("Fettle cannot take the nodes of " + service.name + " out of traffic.");
  }
}

}  // namespace

Identity common_identity(const std::vector<Node>& nodes) {
  Identity common;
  bool has_response = false;
  for (const Node& node : nodes) {
    const Identity& one = node.asked.identity;
    add_needs(common, one);
    if (one.answers) {
      common.judges_work = one.judges_work && (common.judges_work || !has_response);
      common.has_own_api = one.has_own_api && (common.has_own_api || !has_response);
      has_response = true;
    }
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
  const auto names_it = [&](const Node& node) { return node.asked.identity.model == common.model; };
  if (is_file_path(common.model) && !std::ranges::all_of(nodes, names_it)) common.model.clear();
  if (!common.engine.empty()) return common;
  common.engine = "generic";
  common.evidence = common.hidden_by_key ? "the servers do not name their engine without a key"
                                         : "no server responded as a known engine";
  return common;
}

core::ServerTraits traits_of(const Identity& identity) {
  constexpr std::size_t kListedMax = 32;  // an `http` probe reads 64 KiB
  const std::size_t listed = identity.listed_ids.size();
  return {.engine = identity.engine,
          .model = identity.listed_model,
          .health_path = identity.health_path,
          .several_models = identity.several_models,
          .has_short_model_list = listed > 0 && listed <= kListedMax,
          .has_own_api = identity.has_own_api,
          .is_proxy = identity.is_litellm,
          .judges_work = identity.judges_work};
}

core::ServerTraits traits_of(const std::vector<Node>& nodes) {
  const Identity common = common_identity(nodes);
  core::ServerTraits traits = traits_of(common);
  traits.has_short_model_list = std::ranges::all_of(
      nodes, [](const Node& node) { return traits_of(node.asked.identity).has_short_model_list; });
  traits.model = common.model;
  if (common.engine != "generic" || nodes.empty()) return traits;
  const std::string& first = nodes.front().asked.identity.listed_model;
  const auto lists_it = [&](const Node& node) { return node.asked.identity.listed_model == first; };
  if (std::ranges::all_of(nodes, lists_it)) traits.model = first;
  return traits;
}

std::string unique_name(const std::string& wish, std::set<std::string>& taken) {
  std::string name = name_from(wish);
  for (int i = 2; !taken.insert(name).second; ++i) name = name_from(wish) + "-" + std::to_string(i);
  return name;
}

bool is_candidate(const Proxy& backend, const Options& options) {
  return options.backends.empty() ? backend.http : has(options.backends, backend.name);
}

std::map<core::Address, ServerOptions> addresses_of_silent_names(const Found& found) {
  std::map<core::Address, ServerOptions> servers;
  for (const Proxy& backend : found.haproxy.proxies) {
    for (const Server& server : backend.servers) {
      if (is_silent_name(found, server)) servers.emplace(*server.resolved, server.options);
    }
  }
  return servers;
}

void set_discovery(const Containers& containers, Words discover, Service& service) {
  service.discover = std::move(discover);
  if (service.discover.empty()) return;
  for (Node& node : service.nodes) {
    const Container& one = *container_at(containers, node.address, false);
    node.name = one.name;
    node.asked.container = joined({one.project, one.service, std::to_string(one.number)}, "/");
  }
  std::ranges::sort(service.nodes, {}, &Node::name);
}

std::vector<Service> choose_services(const Found& found, const Options& options, Words& notes,
                                     const std::vector<Service>& earlier) {
  std::vector<Service> services = from_backends(found, options, notes);
  add_loose(found, options, services, notes);
  give_names(services, earlier);
  std::multiset<std::string> units;
  for (const Service& service : services) {
    for (const Node& node : service.nodes) units.insert(node.asked.restarts());
  }
  for (Service& service : services) {
    service.identity = common_identity(service.nodes);
    service.at_gateway = options.gateway.has_value();
    service.paths = options.paths;
    service.has_key = !options.api_key.empty();
    choose_drill(service, units);
    add_notes(service, notes);
  }
  return services;
}

}  // namespace fettle::cli::setup
