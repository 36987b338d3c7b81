#include "cli/setup/containers.h"

#include <ranges>

#include "base/text.h"
#include "cli/setup/engine_ports.h"
#include "core/model/ip_range.h"
#include "spec/engines.h"

namespace fettle::cli::setup {
namespace {

using ContainerRefs = std::vector<const Container*>;

std::string last_part(const std::string& path) { return path.substr(path.rfind('/') + 1); }

/// What the rules for a process's command line are applied to.
std::string command_and_image(const Container& container) {
  return joined(container.command, " ") + " " + container.image;
}

bool is_shell(const std::string& program) {
  return has({"sh", "bash", "dash", "zsh"}, last_part(program));
}

/// An image's entry point is often a script, so the image's name and the next word count too.
bool runs_proxy(const Container& container) {
  const std::string image = last_part(container.image);
  const auto names_proxy = [](const std::string& word) { return is_proxy(word); };
  return std::ranges::any_of(split(image.substr(0, image.find_first_of(":@")), "-"), names_proxy) ||
         std::ranges::any_of(container.command | std::views::take(2), names_proxy);
}

/// It only keeps the container alive, for a pod or for `docker exec`.
bool is_idle(const Container& container) {
  const std::string command = joined(container.command, " ");
  if (names_engine(command)) return false;
  const std::string last = container.command.empty() ? "" : container.command.back();
  return is_shell(last) || last == "/pause" || command.ends_with("catatonit -P") ||
         command.ends_with("sleep infinity") || command.ends_with("tail -f /dev/null");
}

/// Of the containers that share a network namespace, the one that serves its ports.
const Container* server_among(ContainerRefs sharers) {
  if (sharers.size() > 1) {
    std::erase_if(sharers, [](const Container* one) { return runs_proxy(*one) || is_idle(*one); });
  }
  if (sharers.size() > 1) {
    std::erase_if(sharers, [](const auto* one) { return !names_engine(command_and_image(*one)); });
  }
  return sharers.size() == 1 ? sharers.front() : nullptr;
}

bool is_wildcard(const std::string& host) { return host == "0.0.0.0" || host == "::"; }

bool publishes(const Container& container, const core::Address& address) {
  return std::ranges::any_of(container.ports, [&](const PublishedPort& port) {
    return port.host == address || (is_wildcard(port.host.host) && port.host.port == address.port);
  });
}

bool has_ip(const Container& container, const std::string& ip) {
  return std::ranges::any_of(container.networks,
                             [&](const auto& one) { return one.second.ip == ip; });
}

/// Its endpoints in the networks that `other` is in too.
std::vector<ContainerNetwork> shared_with(const Container& container, const Container& other) {
  std::vector<ContainerNetwork> shared;
  if (container.socket != other.socket) return shared;
  for (const auto& [name, network] : container.networks) {
    if (other.networks.contains(name)) shared.push_back(network);
  }
  return shared;
}

/// True if these are the arguments of a `docker run` or `docker start` for this container.
bool is_client_of(const Words& arguments, const Container& container) {
  if (!is_container_client(arguments)) return false;
  if (!has(arguments, "run")) return has(arguments, container.name);
  const std::string line = joined(split(joined(arguments, " "), " ="), " ") + " ";
  for (auto word = arguments.begin(); word != arguments.end(); ++word) {
    if (*word == "--name" || word->starts_with("--name=")) {
      return line.contains(" --name " + container.name + " ");
    }
    // Without a name: the image, the arguments after it and the published ports must all agree.
    const std::string image = "/" + container.image + ":";
    if (!image.contains("/" + *word + ":")) continue;
    const std::string after = joined(Words(word + 1, arguments.end()), " ");
    if (!joined(container.command, " ").ends_with(after)) continue;
    if (container.ports.empty()) return !line.contains(" -p ") && !line.contains(" --publish ");
    return std::ranges::all_of(container.ports, [&](const PublishedPort& port) {
      return line.contains(std::to_string(port.host.port) + ":" + std::to_string(port.inside));
    });
  }
  return false;
}

bool is_monitor_of(int pid, const ProcessTable& processes, const Container& container) {
  const auto first = processes.find(container.pid);
  return first != processes.end() && first->second.parent == pid &&
         runs_program(processes.at(pid).arguments, "conmon");
}

/// The port of `--port`, else the engine's default, unless it is seen to listen at another one.
/// Absent: it runs no known engine.
std::optional<std::uint16_t> engine_port(const Container& container) {
  const std::string text = lower_case(command_and_image(container));
  const spec::Engine& engine = spec::profile_of(engine_named_in(text));
  const std::uint16_t usual = engine.container_port == 0 && !engine.ports.empty()
                                  ? engine.ports.front()
                                  : engine.container_port;
  if (usual == 0) return std::nullopt;
  const Words words = split(text, " =");
  for (std::size_t i = 1; i < words.size(); ++i) {
    if (!has({"--port", "--http-port"}, words[i - 1])) continue;
    const auto named = core::parse_address("host:" + words[i]);
    return named ? std::optional(named->port) : std::nullopt;
  }
  if (container.listening.contains(usual)) return usual;
  for (const std::uint16_t port : container.listening) {
    if (may_be_engine({.address = {"", port}, .command = text})) return port;
  }
  return usual;
}

/// The host's addresses for what `listed` means inside `from`: one for each container of that name.
std::set<core::Address> addresses_for(const Containers& containers, const Container& from,
                                      const core::Address& listed) {
  if (has({"host.docker.internal", "host.containers.internal"}, listed.host)) {
    return {{"127.0.0.1", listed.port}};
  }
  std::set<core::Address> addresses;
  for (const Container& one : containers) {
    for (const ContainerNetwork& network : shared_with(one, from)) {
      const bool named = core::is_loopback(listed.host)
                             ? &one == &from
                             : one.name == listed.host || one.service == listed.host ||
                                   has(network.aliases, listed.host);
      if (!named) continue;
      const core::Address own{network.ip, listed.port};
      addresses.insert(can_follow(one) ? own : published_address(one, listed.port).value_or(own));
      break;
    }
  }
  return addresses.empty() ? std::set{listed} : addresses;
}

/// Compose gave it the name that its replicas would have. `container_name` forbids replicas.
bool can_scale(const Container& container) {
  return container.number > 0 && std::ranges::any_of(Words{"-", "_"}, [&](const auto& between) {
           return container.name ==
                  joined({container.project, container.service, std::to_string(container.number)},
                         between);
         });
}

/// Gives the pool a server for each replica, if all of its servers name Compose services.
bool take_replicas(const Containers& containers, const Container& from, Pool& pool) {
  std::vector<Server> replicas;
  std::vector<core::Address> addresses;
  for (const Server& server : pool.servers) {
    if (!server.address) return false;
    for (const core::Address& address : addresses_for(containers, from, *server.address)) {
      const Container* one = container_at(containers, address, false);
      if (one == nullptr || one->service != server.address->host) return false;
      Server& replica = replicas.emplace_back(server);
      replica.listed = std::exchange(replica.address, address);
      addresses.push_back(address);
    }
  }
  pool.discover = services_to_discover(containers, addresses);
  if (!pool.discover.empty()) pool.servers = std::move(replicas);
  return !pool.discover.empty();
}

Change option_wanted(const Container& container, const std::string& why, const std::string& key,
                     const std::string& flag, const std::string& value) {
  if (container.service.empty()) {
    return {why + " Add this to the options of the container " + container.name + ":",
            {flag + " " + value}};
  }
  return {why + " Add this to the service " + container.service + " of the Compose project " +
              container.project + ":",
          {key + ":", "  - \"" + value + "\""}};
}

}  // namespace

void share_networks(Containers& containers) {
  for (Container& member : containers) {
    const auto owner = std::ranges::find_if(containers, [&](const Container& one) {
      return has({"container:" + one.id, "container:" + one.name}, member.network_mode);
    });
    if (owner == containers.end()) continue;
    member.joins_network = true;
    member.network_mode = owner->network_mode;
    member.ports = owner->ports;
    member.networks = owner->networks;
  }
}

void find_wrapping_units(Containers& containers, const ProcessTable& processes,
                         const std::function<int(const std::string& unit)>& main_pid_of) {
  struct Wrapper {
    std::set<Container*> containers;
    std::set<int> pids;  // one of which must be the unit's main process
  };
  std::map<std::string, Wrapper> by_unit;
  for (const auto& [pid, process] : processes) {
    if (process.unit.empty() || is_runtime_unit(process.unit)) continue;
    for (Container& one : containers) {
      if (!is_monitor_of(pid, processes, one) && !is_client_of(process.arguments, one)) continue;
      Wrapper& wrapper = by_unit[process.unit];
      wrapper.containers.insert(&one);
      wrapper.pids.insert(pid);
      const auto parent = processes.find(process.parent);
      if (parent == processes.end() || parent->second.arguments.empty()) continue;
      if (is_shell(parent->second.arguments.front())) wrapper.pids.insert(process.parent);
    }
  }
  for (const auto& [unit, wrapper] : by_unit) {
    if (wrapper.containers.size() != 1 || !wrapper.pids.contains(main_pid_of(unit))) continue;
    (*wrapper.containers.begin())->unit = unit;
  }
}

void find_swapped(Containers& containers, const ProcessTable& processes) {
  const auto parent_of = [&](int pid) {
    return processes.contains(pid) ? processes.at(pid).parent : 0;
  };
  const auto is_swapper = [&](int pid) {
    return processes.contains(pid) && runs_program(processes.at(pid).arguments, "llama-swap");
  };
  for (const auto& [pid, process] : processes) {
    if (!is_swapper(process.parent) && !is_swapper(parent_of(process.parent))) continue;
    for (Container& one : containers) one.is_swapped |= is_client_of(process.arguments, one);
  }
}

const Container* container_of(const Containers& containers, const ProcessTable& processes,
                              int pid) {
  constexpr int kAncestorsMax = 64;
  for (int i = 0; i < kAncestorsMax && pid > 1 && processes.contains(pid); ++i) {
    const auto first = std::ranges::find(containers, pid, &Container::pid);
    if (first != containers.end()) return &*first;
    pid = processes.at(pid).parent;
  }
  return nullptr;
}

const Container* container_at(const Containers& containers, const core::Address& address,
                              bool on_host) {
  ContainerRefs sharers;
  for (const Container& one : containers) {
    if (on_host ? publishes(one, address) : has_ip(one, address.host)) sharers.push_back(&one);
  }
  return server_among(sharers);
}

std::string reason_not_to_restart(const Container& container) {
  const std::string it = "the container " + container.name;
  if (runs_proxy(container)) return it + " is a proxy in front of the engine";
  if (is_idle(container)) return it + " does not start the engine by itself";
  return container.no_restart.empty() ? "" : it + " " + container.no_restart;
}

bool can_follow(const Container& container) {
  return container.unit.empty() && !container.joins_network && !container.networks.empty() &&
         reason_not_to_restart(container).empty();
}

bool is_fixed_at(const Container& container, const std::string& ip) {
  return std::ranges::any_of(
      container.networks, [&](const auto& one) { return one.second.ip == ip && one.second.fixed; });
}

Words services_to_discover(const Containers& containers,
                           const std::vector<core::Address>& addresses) {
  Words services;
  bool has_replicas = false;
  for (const core::Address& address : addresses) {
    const Container* one = container_at(containers, address, false);
    if (one == nullptr || !can_follow(*one) || !can_scale(*one)) return {};
    if (address.port != addresses.front().port) return {};
    has_replicas = has_replicas || one->is_replica();
    const std::string service = one->project + "/" + one->service;
    if (!has(services, service)) services.push_back(service);
  }
  std::ranges::sort(services);
  return has_replicas || addresses.size() == 1 ? services : Words{};
}

std::vector<core::Address> engine_addresses(const Containers& containers,
                                            const Container& container) {
  std::vector<core::Address> addresses;
  if (runs_proxy(container)) return addresses;
  std::set<std::uint16_t> seen;  // Docker lists a port for IPv4 and for IPv6
  for (const PublishedPort& port : container.ports) {
    const auto may_be_at = [&](std::uint16_t number) {
      return may_be_engine({.address = {"", number}, .command = command_and_image(container)});
    };
    if (!may_be_at(port.inside) && !may_be_at(port.host.port)) continue;
    if (!seen.insert(port.inside).second) continue;
    addresses.push_back(!port.lasting && can_follow(container)
                            ? core::Address{container.networks.begin()->second.ip, port.inside}
                            : *published_address(container, port.inside));
  }
  const auto port = engine_port(container);
  if (!addresses.empty() || !port) return addresses;
  for (const Container& other : containers) {
    const std::vector<ContainerNetwork> shared = shared_with(container, other);
    if (runs_proxy(other) && !shared.empty()) return {{shared.front().ip, *port}};
  }
  if (can_follow(container)) return {{container.networks.begin()->second.ip, *port}};
  return addresses;
}

std::string note_if_unpublished(const Containers& containers, const Container& container) {
  const auto port = engine_port(container);
  if (!port || container.network_mode == "host" || !reason_not_to_restart(container).empty() ||
      !engine_addresses(containers, container).empty()) {
    return "";
  }
  return "The container " + container.spec_name +
         " is left out: it seems to run an engine, but does not publish its port. Publish the "
         "port " +
         std::to_string(*port) + " on 127.0.0.1, and run setup again.";
}

std::optional<Change> stable_address_wanted(const Containers& containers, const std::string& node,
                                            const core::Address& address,
                                            std::set<std::uint16_t>& used_ports) {
  const Container* container = container_at(containers, address, false);
  if (container == nullptr || is_fixed_at(*container, address.host)) return {};
  const std::string risk =
      "A restart can change the address " + address.host + ", and " + node + " is then lost. ";
  if (container->is_replica()) {  // it can have neither a fixed address nor a fixed port
    return Change{risk + "Let the load balancer use the name " + container->name +
                  ", or nginx the name " + container->service +
                  " for all replicas, and run `fettle setup --replace`."};
  }
  std::uint16_t port = 8101;
  while (port < UINT16_MAX && !used_ports.insert(port).second) ++port;
  const std::string why =
      risk + "Let a load balancer in its network use its name, and run `fettle setup --replace`. " +
      "Or give its container a fixed address (`ipv4_address`, `--ip`)" +
      (container->podman ? ", unless it has one: Podman does not show that." : ".") +
      " Or publish its port, and let the load balancer use that.";
  return port_wanted(*container, why, port, address.port);
}

void translate_servers(const Containers& containers, const Container& from, Balancer& balancer,
                       Words& notes) {
  if (from.network_mode == "host") return;
  for (Pool& pool : balancer.pools) {
    if (balancer.kind == "nginx" && take_replicas(containers, from, pool)) continue;
    for (Server& server : pool.servers) {
      if (!server.address) continue;
      const std::set<core::Address> addresses = addresses_for(containers, from, *server.address);
      if (addresses.size() > 1) {
        notes.push_back(pool.place + ": " + server.name + " stands for " +
                        std::to_string(addresses.size()) +
                        " containers. To let Fettle take one out of traffic, list each by itself.");
        server.listed = std::exchange(server.address, std::nullopt);
      } else if (*addresses.begin() != *server.address) {
        server.listed = std::exchange(server.address, *addresses.begin());
      }
    }
  }
  for (const auto& [listed, place] : std::exchange(balancer.direct, {})) {
    for (const core::Address& address : addresses_for(containers, from, listed)) {
      balancer.direct.emplace(address, DirectServer{place.place, listed});
    }
  }
}

std::optional<core::Address> published_address(const Container& container, std::uint16_t port) {
  const auto published = std::ranges::find(container.ports, port, &PublishedPort::inside);
  if (published == container.ports.end()) return std::nullopt;
  const core::Address& at = published->host;
  return is_wildcard(at.host) ? core::Address{"127.0.0.1", at.port} : at;
}

std::string host_path(const Container& container, const std::string& inside) {
  for (const auto& [target, source] : std::views::reverse(container.mounts)) {  // deepest first
    if (inside == target || inside.starts_with(target + "/")) {
      return source + inside.substr(target.size());
    }
  }
  return "";
}

std::string with_host_paths(const Container& container, std::string text) {
  const std::string& root = container.root;
  for (std::size_t at = text.find(root + "/"); at != std::string::npos;) {
    const std::size_t begin = at + root.size();
    const std::size_t end = std::min(text.find_first_of(": ,;\n", begin), text.size());
    const std::string inside = text.substr(begin, end - begin);
    std::string shown = host_path(container, inside);
    if (shown.empty()) shown = container.name + ":" + inside;
    text.replace(at, end - at, shown);
    at = text.find(root + "/", at + shown.size());
  }
  return text;
}

Change mount_wanted(const Container& container, const std::string& why, const std::string& mount) {
  return option_wanted(container, why, "volumes", "--volume", mount);
}

Change port_wanted(const Container& container, const std::string& why, std::uint16_t host,
                   std::uint16_t inside) {
  return option_wanted(container, why, "ports", "--publish",
                       "127.0.0.1:" + std::to_string(host) + ":" + std::to_string(inside));
}

}  // namespace fettle::cli::setup
