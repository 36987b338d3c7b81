#include "cli/setup/compose/compose_plan.h"

#include <filesystem>

#include "base/text.h"
#include "cli/setup/yaml.h"

namespace fettle::cli::setup {
namespace {

constexpr std::string_view kConfigInside = "/etc/fettle/";
constexpr const char* kComposeMark = "# Written by `fettle setup --compose`.";
constexpr const char* kRestartCommand = "docker compose restart fettled";

constexpr const char* kComposeServices = R"( In this folder:
#   docker compose up -d
#   docker compose exec fettled fettle status
name: fettle

x-fettle: &fettle
  image: localhost/fettle:VERSION
  pull_policy: never # docker load -i fettle-*-image.tar
  restart: unless-stopped
  # The host reaches the containers of every project. The web UI stays on the host's loopback.
  network_mode: host

volumes: {data: {}, gateway-data: {}, gateway-socket: {}}

services:
  # It carries the requests, also while fettled is down.
  gateway:
    <<: *fettle
    command: [fettle-gateway]
    stop_grace_period: 35s # running requests get 30 s
    read_only: true
    security_opt: ["no-new-privileges:true"]
    cap_drop: [ALL]
    cap_add: [NET_BIND_SERVICE]
    volumes:
      - gateway-data:/var/lib/fettle-gateway
      - gateway-socket:/run/fettle-gateway

  # It probes the servers, restarts those that fail, sends alerts, and serves the web UI.
  fettled:
    <<: *fettle
    depends_on: [gateway]
    pid: host # a hang shows in the activity of an engine's processes
    stop_grace_period: 20s
    environment:
      FETTLE_ALERT_CLI: docker compose -p fettle exec fettled fettle # how alerts write commands
    volumes:
      - ./config:/etc/fettle:ro
      - data:/var/lib/fettle
      - gateway-socket:/run/fettle-gateway
)";

/// Only beside the runtime's socket, which gives more power than these.
constexpr const char* kCapabilities =
    "    # To read the processes of an engine's container, and to reach Ollama's runners in it.\n"
    "    cap_add: [SYS_PTRACE, SYS_ADMIN]\n";

std::string with_each_replaced(std::string text, std::string_view from, const std::string& to) {
  for (std::size_t at = text.find(from); at != std::string::npos; at = text.find(from, at)) {
    text.replace(at, from.size(), to);
    at += to.size();
  }
  return text;
}

/// At the same path as on the host. Compose would expand a `$`.
std::string mount_of(const std::string& path) {
  const std::string value = scalar(with_each_replaced(path, "$", "$$"));
  return "      - {type: bind, source: " + value + ", target: " + value + ", read_only: true}\n";
}

std::string compose_yaml(const Found& found, const Plan& plan, const std::string& version) {
  std::string text = kComposeMark + with_each_replaced(kComposeServices, "VERSION", version);
  std::set<std::string> sockets;
  std::set<std::string> certificates;
  for (const Service& service : plan.services) {
    for (const Node& node : service.nodes) {
      for (const Container& one : found.containers) {
        const bool is_replica =
            node.asked.container.starts_with(one.project + "/" + one.service + "/");
        if (is_replica || one.spec_name == node.asked.container) sockets.insert(one.socket);
      }
    }
  }
  for (const core::ServiceSpec& service : plan.spec.value_or(core::Spec{}).services) {
    const core::TlsSpec& tls = service.access.tls;
    for (const std::string& file : {tls.ca, tls.client_cert, tls.client_key}) {
      if (!file.empty() && !file.starts_with(kConfigInside)) certificates.insert(file);
    }
  }
  if (!sockets.empty()) {
    text +=
        "      # This gives root's power over the host. Fettle uses it only for "
        "allow.containers.\n";
  }
  for (const std::string& socket : sockets) text += mount_of(socket);
  for (const std::string& file : certificates) text += mount_of(file);
  if (!sockets.empty()) text += kCapabilities;
  return text;
}

/// Replaces the comment at the top, which speaks of systemd.
std::string with_compose_heading(const std::string& text) {
  const std::size_t last_line = text.find("# All keys:");
  return std::string(kComposeMark) + " The container has the folder config at /etc/fettle.\n" +
         "# You may edit this file; then run `" + kRestartCommand + "`. That cuts no request.\n" +
         text.substr(last_line == std::string::npos ? 0 : last_line);
}

/// What a member in a container would have found.
void move_into_container(Found& found, const ComposeFiles& existing) {
  found.files.clear();
  for (const auto& [path, text] : existing) {
    if (!path.starts_with(kComposeConfig)) continue;
    found.files[std::string(kConfigInside) + path.substr(path.find('/') + 1)] = text;
  }
  for (auto& [address, asked] : found.servers) {
    if (asked.unit.empty() && asked.other_unit.empty()) continue;
    asked.no_restart = "Fettle in a container cannot restart a systemd unit";
    asked.unit.clear();
    asked.other_unit.clear();
  }
  // The runtime lists the newest container first, and a second run must give the same text.
  std::ranges::stable_sort(found.loose, {}, [&](const core::Address& address) {
    return found.servers[address].container;
  });
  if (!found.files.contains(kMemberPath)) return;
  // An earlier run's containers may hold these ports.
  const auto old = spec::parse_member({kMemberPath, found.files.at(kMemberPath)}, found.host_name);
  if (!old.member) return;
  found.ports.erase(core::kApiPort);
  const auto listeners = old.member->allow.find("gateway");
  if (listeners == old.member->allow.end()) return;
  for (const std::string& listener : listeners->second) {
    if (const auto address = core::parse_address(listener)) found.ports.erase(address->port);
  }
}

Status check_folder(const std::string& folder, const ComposeFiles& existing) {
  for (const auto& [path, text] : existing) {
    if (path.starts_with(kComposeConfig) || text.starts_with(kComposeMark)) continue;
    return fail(Code::Conflict, printable(folder) + " has a " + path +
                                    " of another project. Give --compose a folder of its own.");
  }
  return {};
}

std::string compose_obstacle(const Found& found, const Options& options, const Plan& plan) {
  if (found.ports.contains(core::kApiPort)) {
    return "Port " + std::to_string(core::kApiPort) +
           " is in use, probably by another fettled. Stop that first.";
  }
  Words differ;
  for (const File& file : plan.files) {
    if (file.before && file.changes()) differ.push_back(file.path);
  }
  if (differ.empty() || options.replace) return "";
  return "These files exist and differ from the proposal: " + joined(differ) +
         ". Pass --replace to replace them. Setup keeps a copy of each.";
}

}  // namespace

Result<Plan> make_compose_plan(Found found, Options options, const ComposeTarget& target,
                               const ComposeFiles& existing) {
  FETTLE_CHECK(check_folder(target.folder, existing));
  move_into_container(found, existing);
  if (!options.gateway) options.gateway = "";
  Options replacing = options;  // whether a file differs is known only with its final text
  replacing.replace = true;
  FETTLE_TRY(Plan plan, make_plan(found, replacing));
  const std::filesystem::path folder = target.folder;
  const std::string config = folder / kComposeConfig;
  for (Service& service : plan.services) service.no_drill = "it needs systemd on the host";
  for (File& file : plan.files) {
    if (file.path == kSpecPath) file.text = spec_yaml(plan.member.name, plan, options);
    if (!file.secret) file.text = with_compose_heading(file.text);
    file.path = with_each_replaced(file.path, kConfigInside, config);
  }
  File project{folder / kComposeFile, compose_yaml(found, plan, target.version)};
  if (existing.contains(kComposeFile)) project.before = existing.at(kComposeFile);
  plan.files.insert(plan.files.begin(), std::move(project));
  for (std::string& note : plan.notes) {
    note = with_each_replaced(with_each_replaced(note, kConfigInside, config),
                              "systemctl reload fettled", kRestartCommand);
  }
  for (const auto& [address, asked] : found.servers) {
    if (!asked.local || !asked.container.empty() || asked.identity.engine.empty()) continue;
    plan.notes.push_back(to_string(address) +
                         " will not be restarted: in Compose, Fettle restarts only containers.");
  }
  if (plan.obstacle.empty()) plan.obstacle = compose_obstacle(found, options, plan);
  return plan;
}

}  // namespace fettle::cli::setup
