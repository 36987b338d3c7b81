#include "cli/setup/look.h"

#include <sys/stat.h>
#include <unistd.h>

#include <filesystem>
#include <set>

#include "base/text.h"
#include "cli/commands/service.h"
#include "cli/setup/adopt/running_up.h"
#include "cli/setup/ask.h"
#include "cli/setup/engine_ports.h"
#include "cli/setup/find_balancers.h"
#include "cli/setup/find_containers.h"
#include "cli/setup/listeners.h"
#include "cli/setup/parts/find_parts.h"
#include "cli/setup/parts/host_parts.h"
#include "cli/setup/pools.h"
#include "cli/setup/process_owner.h"
#include "cli/setup/running_haproxy.h"
#include "cli/setup/services.h"
#include "cli/setup/unit/find_units.h"
#include "core/model/ip_range.h"
#include "core/model/unit_name.h"
#include "io/host/proc_files.h"
#include "io/host/read_command.h"
#include "io/loop/descriptor.h"
#include "io/loop/files.h"
#include "io/loop/service.h"
#include "io/net/whereabouts.h"
#include "spec/addresses.h"
#include "spec/document.h"

namespace fettle::cli::setup {
namespace {

constexpr std::size_t kProcBytesMax = 256U * 1024 * 1024;  // /proc/net/tcp of a busy proxy
constexpr std::size_t kAskedMax = 1024;
constexpr std::size_t kUnnamedMax = 64;
constexpr std::size_t kSocketsMax = 8;
constexpr const char* kRestartedByUp = "`fettle up` runs it, and restarts it itself";

/// The `-f` arguments of a HAProxy that runs as root. Any user can name a process `haproxy`.
Words configs_in_use() {
  for (const std::string& process : io::glob("/proc/[0-9]*")) {
    struct stat owner{};
    if (stat(process.c_str(), &owner) != 0 || owner.st_uid != 0) continue;
    if (io::short_name_of(pid_of(process)) != "haproxy") continue;
    std::error_code gone;  // a link named haproxy may lead to a program such as su
    const std::string program = std::filesystem::read_symlink(process + "/exe", gone).filename();
    if (!program.starts_with("haproxy")) continue;
    const Words arguments = arguments_of(process);
    Words paths;
    for (std::size_t i = 1; i < arguments.size(); ++i) {
      if (arguments[i - 1] == "-f" && arguments[i].starts_with('/')) paths.push_back(arguments[i]);
    }
    if (!paths.empty()) return paths;
  }
  struct stat entry{};
  return lstat(kHaproxyPath, &entry) == 0 ? Words{kHaproxyPath} : Words{};
}

Status read_configs(const Words& paths, Found& found) {
  FETTLE_TRY(const HaproxyFiles files, read_haproxy_files(paths));
  found.haproxy_files = files.names;
  found.haproxy = parse_haproxy(files.text);
  if (found.haproxy.conditional) {
    found.notes.emplace_back("HAProxy's configuration has `.if`. Setup reads all of its branches.");
  }
  return {};
}

Status use_socket(const std::string& socket, Found& found) {
  FETTLE_TRY(const std::string level, ask_haproxy(socket, "show cli level"));
  if (!level.starts_with("admin")) return fail(Code::Refused, "it does not have `level admin`");
  FETTLE_TRY(const std::string state, ask_haproxy(socket, "show servers state"));
  take_servers_state(found.haproxy, state);
  found.socket = socket;
  return {};
}

Status look_at_haproxy(const Options& options, Found& found) {
  const bool named = !options.haproxy_configs.empty();
  const Status read = read_configs(named ? options.haproxy_configs : configs_in_use(), found);
  if (!read && named) return fail(Code::Invalid, "--haproxy-config: " + read.error().what);
  if (!read) found.notes.push_back(read.error().what + ". Pass --haproxy-config FILE.");
  if (const std::string& socket = options.haproxy_socket; !socket.empty()) {
    const Status used = use_socket(socket, found);
    if (!used) return fail(Code::Invalid, "--haproxy-socket " + socket + ": " + used.error().what);
    return {};
  }
  Words sockets = found.haproxy.admin_sockets;
  std::ranges::stable_partition(sockets, [](const auto& one) { return one.starts_with('/'); });
  sockets.resize(std::min(sockets.size(), kSocketsMax));
  for (const std::string& socket : sockets) {
    const Status used = use_socket(socket, found);
    if (used) return {};
    found.socket_notes.push_back("HAProxy's socket " + socket + " cannot be used now: " +
                                 used.error().what + ". Start or reload HAProxy.");
  }
  if (!sockets.empty()) found.socket = sockets.front();
  return {};
}

Words ancestors_of(const ProcessTable& processes, int pid) {
  constexpr std::size_t kAncestorsMax = 64;
  Words pids;
  while (pids.size() < kAncestorsMax && processes.contains(pid)) {
    pid = processes.at(pid).parent;
    pids.push_back(std::to_string(pid));
  }
  return pids;
}

std::uint16_t configured_port_of(const std::string& process, const std::string& command) {
  const std::string file = config_file_in(command);
  return file.empty() ? 0 : port_in_config(io::read_file_of_process(pid_of(process), file));
}

std::vector<Listener> find_listeners(const Containers& containers, const ProcessTable& processes) {
  std::map<std::string, Listener> by_link;  // as in /proc/PID/fd
  for (const auto& [inode, address] : read_listening("/proc/self")) {
    by_link["socket:[" + inode + "]"].address = address;
  }
  for (const std::string& process : io::glob("/proc/[0-9]*")) {
    if (process == "/proc/1") continue;  // systemd holds the sockets of the units that it activates
    for (const std::string& descriptor : io::glob(process + "/fd/*")) {
      std::error_code ignored;
      const auto held = by_link.find(std::filesystem::read_symlink(descriptor, ignored).string());
      if (held == by_link.end()) continue;
      Listener& listener = held->second;
      listener.pids.push_back(process.substr(process.rfind('/') + 1));
      // A child inherits its parent's sockets, and may be listed before it.
      if (listener.pids.size() > 1 && !has(listener.ancestors, listener.pids.back())) continue;
      listener.command = joined(arguments_of(process), " ");
      listener.ancestors = ancestors_of(processes, pid_of(process));
      listener.configured_port = configured_port_of(process, listener.command);
      listener.unit = unit_in(read_proc(process + "/cgroup"));
      if (listener.unit.empty()) listener.unit = user_unit_of(process);
      listener.opener = listener.pids.back();
      const Container* container = container_of(containers, processes, pid_of(process));
      if (container != nullptr) listener.container = container->id;
    }
  }
  std::vector<Listener> listeners;
  for (auto& [link, listener] : by_link) listeners.push_back(std::move(listener));
  std::ranges::sort(listeners, {}, &Listener::address);
  return listeners;
}

bool is_own_unit(const Listener& listener) {
  if (listener.unit.empty()) return false;
  const auto main = main_pid_of(listener.unit);
  const std::string pid = std::to_string(main.value_or(0));
  return main && owns_unit(listener, pid, joined(arguments_of("/proc/" + pid), " "));
}

void take_listener(const Listener& listener, Asked& asked) {
  asked.local = true;
  identify_by_command(listener.command, asked.identity);
  const std::string key = key_source_in(listener.command, {});
  if (!key.empty()) asked.identity.key_source = key + " of the server's command";
  asked.is_of_up = belongs_to_up(listener);
  if (asked.is_of_up) {
    asked.no_restart = kRestartedByUp;
  } else if (is_runtime_unit(listener.unit)) {
    asked.no_restart =
        "it runs in a container that setup could not identify. Add `container` "
        "here and to `allow.containers` in fettled.yaml";
  } else {
    (is_own_unit(listener) ? asked.unit : asked.other_unit) = listener.unit;
    const std::string user = core::systemd_unit_of(asked.unit).user;
    asked.lacks_lingering = !user.empty() && !lingers(user);
    if (asked.unit.empty() && !is_proxy(listener.command)) asked.bare = read_bare_process(listener);
  }
}

void take_container(const Found& found, const Container& container, Asked& asked) {
  asked.local = true;
  const std::string command = joined(container.command, " ");
  identify_by_command(command, asked.identity);
  const std::string key = key_source_in(command, container.variables);
  if (!key.empty()) asked.identity.key_source = key + " of the container " + container.name;
  asked.is_of_up = has(found.containers_of_up, container.id);
  asked.no_restart = asked.is_of_up ? kRestartedByUp : reason_not_to_restart(container);
  if (!asked.no_restart.empty()) return;
  asked.unit = container.unit;
  if (!asked.unit.empty()) return;
  asked.container = container.spec_name;
  asked.auto_removed = container.auto_remove;
}

/// What on this host was asked already.
struct Visited {
  std::set<std::uint16_t> ports;
  std::set<const Container*> containers;
  std::map<core::Address, const Listener*> listeners;
};

void visit(const Servers& servers, const std::vector<Listener>& listeners, Visited& visited,
           Found& found, const std::string& api_key = "") {
  const Containers& containers = found.containers;
  for (auto& [address, reached] : ask_servers(servers, api_key)) {
    if (spec::is_wildcard(reached.numeric.host) && reached.numeric.port != 0) {
      reached.numeric.host = reached.numeric.host.contains(':') ? "::1" : "127.0.0.1";
    }
    Asked& asked = found.servers[address];
    asked.identity = reached.identity;
    const bool here = io::is_here(reached.numeric.host);
    const Listener* listener = here ? listener_at(listeners, reached.numeric) : nullptr;
    const Container* container = container_at(containers, reached.numeric, here);
    if (container == nullptr && listener != nullptr && !listener->container.empty()) {
      container = &*std::ranges::find(containers, listener->container, &Container::id);
    }
    if (listener != nullptr) {
      visited.ports.insert(address.port);
      visited.listeners[address] = listener;
    }
    if (container != nullptr) {
      visited.containers.insert(container);
      take_container(found, *container, asked);
    } else if (listener != nullptr) {
      take_listener(*listener, asked);
    }
  }
}

/// Adds the engines in containers that no load balancer names, and marks all published ports.
void add_container_servers(const Options& options, Visited& visited, Found& found,
                           Servers& servers) {
  for (const Container& container : found.containers) {
    for (const PublishedPort& port : container.ports) visited.ports.insert(port.host.port);
    if (visited.containers.contains(&container) || container.is_swapped) continue;
    if (std::string note = note_if_unpublished(found.containers, container); !note.empty()) {
      found.notes.push_back(std::move(note));
    }
    for (core::Address at : engine_addresses(found.containers, container)) {
      const core::Address open{options.address, at.port};
      const bool on_host = core::is_loopback(at.host);
      if (on_host && !open.host.empty() && container_at(found.containers, open, true) != nullptr) {
        at = open;
      }
      if (found.servers.contains(at) || servers.size() >= kUnnamedMax) continue;
      if (servers.try_emplace(at).second) found.loose.push_back(at);
    }
  }
}

void add_pool_servers(const Options& options, Found& found, Servers& servers) {
  for (const Balancer& balancer : found.balancers) {
    for (const Pool& pool : balancer.pools) {
      if (!is_candidate(pool, options)) continue;
      for (const Server& server : pool.servers) {
        if (server.address) servers.emplace(*server.address, server.options);
      }
    }
  }
  if (!options.backends.empty()) return;
  for (const Balancer& balancer : found.balancers) {
    for (const auto& [address, place] : balancer.direct) {
      if (servers.try_emplace(address).second) found.loose.push_back(address);
    }
  }
}

/// Leaves out each of the `unnamed` servers that was started by an unknown program which lists
/// models itself. That is a swapper or a router, and users talk to it.
void drop_children(const Servers& unnamed, const Visited& visited, Found& found) {
  for (const auto& [parent, starter] : visited.listeners) {
    const std::string& engine = found.servers.at(parent).identity.engine;
    if (engine != "generic" && !spec::profile_of(engine).loads_on_demand) continue;
    for (const auto& [child, listener] : visited.listeners) {
      if (!unnamed.contains(child) || !is_started_by(*listener, *starter)) continue;
      if (listener->command == starter->command || std::erase(found.loose, child) == 0) continue;
      found.notes.push_back(to_string(child) + " is left out, because the server at " +
                            to_string(parent) + " started it. To watch it, pass --node.");
    }
  }
}

/// True if its port was visited only at other addresses, where other processes listen.
bool is_further_server(const Listener& listener, const Visited& visited, const Found& found) {
  const core::Address& at = listener.address;
  if (spec::is_wildcard(at.host) || container_at(found.containers, at, true) != nullptr)
    return false;
  return std::ranges::none_of(visited.listeners, [&](const auto& one) {
    const Listener& known = *one.second;
    return known.address == at || (known.address.port == at.port && known.pids == listener.pids);
  });
}

bool is_of_installed_up(const Listener& listener) { return listener.unit.contains("/fettle-up-"); }

void find_ups(const ProcessTable& processes, Found& found) {
  found.has_up = std::ranges::any_of(found.listeners, is_of_installed_up);
  for (const pid_t pid : io::all_processes()) {
    if (!is_engine_parent(pid)) continue;
    (is_in_container(pid) ? found.has_up_in_container : found.has_up) = true;
    if (const Container* container = container_of(found.containers, processes, pid))
      found.containers_of_up.push_back(container->id);
  }
  for (const adopt::RunningUp& up : adopt::find_running_ups()) {
    const std::string option = up.name.empty() ? "" : " --name " + up.name;
    found.ups.push_back(ascii(up.user.name) + "'s `fettle up" + option + "`");
  }
}

Status look_at_servers(const Options& options, const std::vector<Listener>& listeners,
                       Found& found) {
  Servers servers;
  for (const Proxy& backend : found.haproxy.proxies) {
    if (!is_candidate(backend, options)) continue;
    for (const Server& server : backend.servers) {
      if (server.address) servers.emplace(*server.address, server.options);
    }
  }
  add_pool_servers(options, found, servers);
  for (const std::string& node : options.nodes) {
    const auto address = core::parse_address(node);
    const ServerOptions access{.tls = has(options.tls_nodes, node), .ca_file = options.tls_ca};
    if (address && servers.try_emplace(*address, access).second) found.loose.push_back(*address);
  }
  if (servers.size() >= kAskedMax) {
    return fail(Code::Invalid, "Setup takes fewer than " + std::to_string(kAskedMax) +
                                   " servers. Choose some backends with --backend NAME.");
  }
  Visited visited;
  visit(servers, listeners, visited, found, options.api_key);
  if (options.only_nodes) return {};
  visit(addresses_of_silent_names(found), listeners, visited, found);
  if (!options.backends.empty()) return {};
  servers.clear();
  add_container_servers(options, visited, found, servers);
  for (const Listener* listener : listeners_to_query(listeners)) {
    core::Address at = listener->address;
    if (servers.size() >= kUnnamedMax) break;
    if (!visited.ports.insert(at.port).second && !is_further_server(*listener, visited, found))
      continue;
    const auto container = std::ranges::find(found.containers, listener->container, &Container::id);
    if (container != found.containers.end() && container->is_swapped) continue;
    if (runs_under_up(*listener)) found.notes.push_back(to_string(at) + kLeftToUp);
    if (belongs_to_up(*listener) || is_of_installed_up(*listener)) continue;
    // Any user can listen, and could then page people.
    const bool is_of_system = core::is_unit(listener->unit);
    if (options.yes && !is_of_system && listener->container.empty()) {
      found.notes.push_back(to_string(at) + " is not a system service. To watch it, pass --node.");
      continue;
    }
    if (at.host == "0.0.0.0" || at.host == "::") {
      at.host = options.address.empty() ? "127.0.0.1" : options.address;
    }
    visited.listeners[at] = listener;
    if (servers.try_emplace(at).second) found.loose.push_back(at);
  }
  visit(servers, listeners, visited, found);
  drop_children(servers, visited, found);
  if (const Words ports = unexplained_ports(listeners, visited.ports); !ports.empty()) {
    found.notes.push_back("An engine may listen at port " + few(ports) +
                          ", but setup cannot tell whether that is its HTTP port. If it is, pass "
                          "--node HOST:PORT.");
  }
  return {};
}

/// From the drivers' files: nvidia-smi may hang on a GPU that is sick.
Words find_gpus() {
  Words models;
  for (const std::string& gpu : io::glob("/proc/driver/nvidia/gpus/*")) {
    models.push_back(gpu_model_in(read_proc(gpu + "/information")));
  }
  models.insert(models.end(), io::glob("/sys/bus/pci/drivers/amdgpu/*:*").size(), "AMD GPU");
  return models;
}

}  // namespace

std::string read_proc(const std::string& path) {
  return io::read_file(path, kProcBytesMax).value_or("");
}

std::map<std::string, core::Address> read_listening(const std::string& process) {
  return parse_listening(read_proc(process + "/net/tcp") + read_proc(process + "/net/tcp6"));
}

std::vector<Listener> listeners_below(int pid) {
  std::vector<Listener> all = find_listeners({}, read_processes());
  std::erase_if(all,
                [pid](const Listener& one) { return !has(one.ancestors, std::to_string(pid)); });
  return all;
}

Words arguments_of(const std::string& process) {
  constexpr std::size_t kCommandBytesMax = 16U * 1024;  // each socket of the process gets a copy
  return split(io::read_file(process + "/cmdline", kCommandBytesMax).value_or(""),
               std::string_view("\0", 1));
}

int pid_of(const std::string& process) {
  return static_cast<int>(std::strtol(process.c_str() + process.rfind('/') + 1, nullptr, 10));
}

std::optional<int> main_pid_of(const std::string& unit) {
  if (core::unit_kind(unit) == core::UnitKind::User) return main_pid_of_user_unit(unit);
  const auto pid =
      run_system_program({"systemctl", "show", "-p", "MainPID", "--value", "--", unit});
  return pid ? std::optional(pid_of("/" + *pid)) : std::nullopt;
}

Result<std::optional<std::string>> read_if_there(const std::string& path) {
  auto text = io::read_file(path, spec::kFileBytesMax);
  if (text) return std::optional(std::move(*text));
  if (text.error().code == Code::NotFound) return std::optional<std::string>();
  return fail(text.error().code, text.error().what + (geteuid() == 0 ? "" : ". Use sudo."));
}

Result<Found> look(const Options& options) {
  Found found{.host_name = io::host_name()};
  Words paths = io::glob(kSpecPattern);
  paths.insert(paths.end(), {kMemberPath, kDropInPath});
  if (!options.receiver.empty()) paths.emplace_back(kSecretPath);
  if (!options.api_key.empty()) paths.emplace_back(kKeyPath);
  const bool may_move = options.in_place || options.recommends;
  if (may_move)
    std::ranges::copy(io::glob(std::string(kSecretsFolder) + "*_unit_key"),
                      std::back_inserter(paths));
  for (const std::string& path : paths) {
    FETTLE_TRY(const auto text, read_if_there(path));
    if (text) found.files[path] = *text;
  }
  const bool is_set_up = only_founds_group(found, options);
  if (geteuid() != 0) found.notes.emplace_back("Only root sees all units and sockets. Use sudo.");
  if (!is_set_up && !options.only_nodes) FETTLE_CHECK(look_at_haproxy(options, found));
  const ProcessTable processes = read_processes();
  find_containers(options, processes, found);
  found.listeners = find_listeners(found.containers, processes);
  find_ups(processes, found);
  if (is_set_up && options.in_place) found.units = read_moved_units();
  if (is_set_up) return found;
  for (const Listener& listener : found.listeners) {
    if (listener.unit != kGatewayUnit) found.ports.insert(listener.address.port);
  }
  for (const Container& container : found.containers) {  // a firewall rule may be all there is
    for (const PublishedPort& port : container.ports) found.ports.insert(port.host.port);
  }
  if (!options.only_nodes) FETTLE_CHECK(find_balancers(options, processes, found));
  if (may_move) found.units = read_moved_units();
  FETTLE_CHECK(look_at_servers(with_moved_engines(found, options), found.listeners, found));
  assign_parts(find_part_processes(options, processes, found.containers), options, found);
  if (may_move) add_engine_units(found);
  found.gpus = find_gpus();
  found.access = check_host_access();
  return found;
}

}  // namespace fettle::cli::setup
