#include "cli/setup/find_containers.h"

#include <unistd.h>

#include <nlohmann/json.hpp>

#include "base/text.h"
#include "cli/setup/listeners.h"
#include "cli/setup/look.h"
#include "core/model/allow.h"
#include "core/model/container_name.h"
#include "core/model/ip_range.h"
#include "io/clients/container_answers.h"
#include "io/clients/http_client.h"
#include "io/host/process_stat.h"
#include "io/loop/files.h"

namespace fettle::cli::setup {
namespace {

constexpr core::Duration kRuntimeRespondsWithin = std::chrono::seconds(5);
constexpr core::Duration kRuntimeDoneWithin = std::chrono::seconds(30);
constexpr std::size_t kRuntimeBytesMax = std::size_t{16} * 1024 * 1024;
constexpr std::size_t kRunningMax = 512;

/// Null unless each key is there.
const nlohmann::json& json_at(const nlohmann::json& root, const Words& keys) {
  static const nlohmann::json kAbsent;
  const nlohmann::json* value = &root;
  for (const std::string& key : keys) {
    if (!value->contains(key)) return kAbsent;
    value = &value->at(key);
  }
  return *value;
}

std::string json_text(const nlohmann::json& root, const Words& keys = {}) {
  const nlohmann::json& value = json_at(root, keys);
  return value.is_string() ? value.get<std::string>() : "";
}

/// `"8000/tcp": [{"HostIp": "", "HostPort": "8101"}]`. A port that is only exposed has null.
std::vector<PublishedPort> published_in(const nlohmann::json& ports) {
  std::vector<PublishedPort> all;
  for (const auto& entry : ports.items()) {
    const std::string& key = entry.key();
    const auto inside = core::parse_address("host:" + key.substr(0, key.find('/')));
    if (!inside || !key.ends_with("/tcp")) continue;
    for (const nlohmann::json& binding : entry.value()) {
      std::string ip = json_text(binding, {"HostIp"});
      if (ip.empty()) ip = "0.0.0.0";
      if (ip.contains(':')) ip = joined({"[", ip, "]"}, "");
      const auto host = core::parse_address(ip + ":" + json_text(binding, {"HostPort"}));
      if (host) all.push_back({*host, inside->port});
    }
  }
  return all;
}

/// Of `HostConfig.PortBindings`: a host's port that is missing or a range is picked at each start.
void mark_changing_ports(const nlohmann::json& bindings, std::vector<PublishedPort>& ports) {
  for (PublishedPort& port : ports) {
    for (const auto& binding : json_at(bindings, {std::to_string(port.inside) + "/tcp"})) {
      const std::string asked = json_text(binding, {"HostPort"});
      if (asked.empty() || asked == "0" || asked.contains('-')) port.lasting = false;
    }
  }
}

/// Adds what only setup needs of `GET /containers/ID/json`. No variable's value is kept.
void take_details(std::string_view body, Container& container) {
  constexpr int kDepthMax = 16;
  const auto keep = [](int depth, auto /*event*/, auto& /*value*/) { return depth <= kDepthMax; };
  const nlohmann::json root = nlohmann::json::parse(body, keep, false);
  container.image = json_text(root, {"Config", "Image"});
  container.command = {json_text(root, {"Path"})};
  for (const auto& word : json_at(root, {"Args"})) container.command.push_back(json_text(word));
  for (const auto& entry : json_at(root, {"Config", "Env"})) {
    const std::string variable = json_text(entry);
    const std::size_t equals = variable.find('=');
    if (equals + 1 < variable.size()) container.variables.push_back(variable.substr(0, equals));
  }
  container.network_mode = json_text(root, {"HostConfig", "NetworkMode"});
  container.ports = published_in(json_at(root, {"NetworkSettings", "Ports"}));
  mark_changing_ports(json_at(root, {"HostConfig", "PortBindings"}), container.ports);
  for (const auto& entry : json_at(root, {"NetworkSettings", "Networks"}).items()) {
    const std::string ip = json_text(entry.value(), {"IPAddress"});
    if (!io::parse_numeric(ip, 0)) continue;
    ContainerNetwork& network = container.networks[entry.key()];
    network.ip = ip;
    network.fixed = json_text(entry.value(), {"IPAMConfig", "IPv4Address"}) == ip;
    for (const auto& alias : json_at(entry.value(), {"Aliases"})) {
      network.aliases.push_back(json_text(alias));
    }
  }
  for (const auto& mount : json_at(root, {"Mounts"})) {
    std::string inside = json_text(mount, {"Destination"});
    std::string source = json_text(mount, {"Source"});
    if (inside.ends_with('/')) inside.pop_back();
    if (source.ends_with('/')) source.pop_back();
    if (core::is_plain_path(inside) && core::is_plain_path(source))
      container.mounts[inside] = source;
  }
}

/// Blocking requests to one runtime. An error is a clause about that runtime.
class RuntimeReader {
 public:
  explicit RuntimeReader(std::string socket) : socket_(std::move(socket)), connection_(loop_) {
    connection_.set_body_max(kRuntimeBytesMax);
  }

  /// Those that run. `names` gets every name by which the daemon would find a container here.
  Result<Containers> read(std::set<std::string>& names) {
    FETTLE_TRY(const std::string body, get("/containers/json?all=1"));
    const auto all = io::parse_container_list(body);
    if (!all) return invalid(all.error().what);
    if (std::ranges::count_if(*all, has_process) > static_cast<std::ptrdiff_t>(kRunningMax)) {
      return fail(Code::Busy, "runs more than " + std::to_string(kRunningMax) + " containers");
    }
    Containers containers;
    for (const io::ListedContainer& listed : *all) {
      names.insert({listed.name, io::compose_service_of(listed)});
      if (!has_process(listed)) continue;
      Result<Container> one = inspect(listed, *all);
      if (!one && one.error().code == Code::NotFound) continue;  // it has just been removed
      if (!one) return std::unexpected(one.error());
      if (one->pid != 0) containers.push_back(std::move(*one));
    }
    return containers;
  }

 private:
  static bool has_process(const io::ListedContainer& listed) {
    return has({"running", "paused"}, listed.status);
  }

  static std::unexpected<Error> invalid(const std::string& why) {
    return fail(Code::Corrupt, "gave no valid response: " + why);
  }

  Result<Container> inspect(const io::ListedContainer& listed,
                            const std::vector<io::ListedContainer>& all) {
    FETTLE_TRY(const std::string body, get("/containers/" + listed.id + "/json"));
    const auto state = io::parse_container(body);
    if (!state) return invalid(state.error().what);
    if (!core::is_container_name(state->name)) return invalid("a container has no valid name");
    Container container{.id = listed.id, .name = state->name, .spec_name = state->name};
    container.pid = static_cast<int>(state->pid);
    container.auto_remove = state->auto_remove;
    container.socket = socket_;
    container.podman = podman_;
    container.root = "/proc/" + std::to_string(state->pid) + "/root";
    take_details(body, container);
    for (const auto& [inode, at] : read_listening("/proc/" + std::to_string(state->pid))) {
      if (!core::is_loopback(at.host)) container.listening.insert(at.port);
    }
    if (const std::string compose = io::compose_service_of(listed);
        core::is_container_name(compose)) {
      container.project = compose.substr(0, compose.find('/'));
      container.service = compose.substr(compose.find('/') + 1);
      container.labels = listed.labels;
      container.number = io::replica_number_of(listed);
      const auto only = io::container_of_service(all, compose);
      if (only && only->id == listed.id) container.spec_name = compose;
    }
    for (const char* label : {"com.docker.swarm.task.id", "io.kubernetes.pod.uid"}) {
      if (listed.labels.contains(label)) container.no_restart = "belongs to Swarm or Kubernetes";
    }
    return container;
  }

  Result<std::string> get(const std::string& path) {
    if (io::Loop::now() > latest_) {
      return fail(Code::Timeout, "did not list them within " + core::to_string(kRuntimeDoneWithin));
    }
    io::HttpResult result;
    connection_.request({.unix_path = socket_}, {.path = path, .host = "localhost"},
                        kRuntimeRespondsWithin, [&](io::HttpResult got) {
                          result = std::move(got);
                          loop_.stop();
                        });
    loop_.run();
    if (const auto* failure = std::get_if<io::HttpFailure>(&result)) {
      if (failure->garbage) return invalid(failure->text);
      if (!failure->timeout) return fail(Code::Unreachable, "is not reachable: " + failure->text);
      return fail(Code::Timeout,
                  "did not respond within " + core::to_string(kRuntimeRespondsWithin));
    }
    auto& response = std::get<io::HttpAnswer>(result);
    podman_ = response.headers.contains("libpod-api-version");
    constexpr int kOk = 200;
    constexpr int kNotFound = 404;
    if (response.status == kOk) return std::move(response.body);
    return fail(response.status == kNotFound ? Code::NotFound : Code::Refused,
                "responded " + std::to_string(response.status) + ": " +
                    io::parse_container_error(response.body));
  }

  std::string socket_;
  io::Loop loop_;
  io::HttpConnection connection_;
  core::Time latest_ = io::Loop::now() + kRuntimeDoneWithin;
  bool podman_ = false;
};

/// `names`: those that the runtimes before this one have. The daemon would find them first.
void take_runtime(const std::string& socket, std::set<std::string>& names, Found& found) {
  const std::set<std::string> earlier = names;
  Result<Containers> containers = RuntimeReader(socket).read(names);
  if (!containers) {
    found.notes.push_back("Setup sees no containers at " + socket + ": the runtime " +
                          containers.error().what + ". Correct that, or pass --container-socket.");
    return;
  }
  for (Container& one : *containers) {
    if (std::ranges::count(found.containers, one.id, &Container::id) > 0) continue;  // a link
    if (earlier.contains(one.spec_name)) {
      one.no_restart = "has the name of one of Docker. Pass --container-socket " + socket;
    }
    for (const PublishedPort& port : one.ports) found.ports.insert(port.host.port);
    found.containers.push_back(std::move(one));
  }
}

/// Podman runs containers without its socket, which is off by default.
void note_podman(const ProcessTable& processes, Found& found) {
  const bool runs = std::ranges::any_of(
      processes, [](const auto& one) { return runs_program(one.second.arguments, "conmon"); });
  if (!runs || access(io::kContainerSockets.back(), F_OK) == 0) return;
  found.notes.emplace_back(
      "Podman runs containers, but its socket is off. To let Fettle see and restart them, run "
      "`systemctl enable --now podman.socket`, or pass --container-socket.");
}

}  // namespace

ProcessTable read_processes() {
  ProcessTable processes;
  for (const std::string& path : io::glob("/proc/[0-9]*")) {
    const auto stat = io::stat_of(pid_of(path));
    if (!stat) continue;
    processes[pid_of(path)] = {.parent = stat->parent,
                               .arguments = arguments_of(path),
                               .unit = unit_in(read_proc(path + "/cgroup"))};
  }
  return processes;
}

void find_containers(const Options& options, const ProcessTable& processes, Found& found) {
  Words sockets;
  for (const char* path : io::kContainerSockets) {
    if (access(path, F_OK) == 0 || errno == EACCES) sockets.emplace_back(path);
  }
  if (const std::string& named = options.container_socket; !named.empty()) {
    if (sockets.empty() || sockets.front() != named) found.container_socket = named;
    sockets = {named};
  } else {
    note_podman(processes, found);
  }
  std::set<std::string> names;
  for (const std::string& socket : sockets) take_runtime(socket, names, found);
  share_networks(found.containers);
  find_swapped(found.containers, processes);
  find_wrapping_units(found.containers, processes,
                      [](const std::string& unit) { return main_pid_of(unit).value_or(0); });
}

}  // namespace fettle::cli::setup
