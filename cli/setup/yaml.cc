#include "cli/setup/yaml.h"

#include "base/text.h"
#include "cli/setup/access_advice.h"
#include "core/model/container_name.h"
#include "core/model/ip_range.h"

namespace fettle::cli::setup {
namespace {

constexpr const char* kHeading =
    "# Written by `fettle setup`. You may edit this file; then run `systemctl reload fettled`.\n"
    "# With several voters, the spec changes only by `fettle apply -f /etc/fettle/conf.d`.\n"
    "# All keys: /usr/share/doc/fettle/docs/reference/spec.md\n";

/// A comment, and the line that it explains, if there is one.
std::string choice(std::size_t indent, const std::string& why, const std::string& line = "") {
  const std::string blanks(indent, ' ');
  return wrapped(blanks + "# ", why) + (line.empty() ? "" : blanks + line + "\n");
}

std::string list_of(Words words) {
  for (std::string& word : words) word = scalar(word);
  return "[" + joined(words) + "]";
}

std::string about(const Asked& asked) {
  if (!asked.unit.empty())
    return "Runs on this host. Fettle restarts the unit when the node fails.";
  if (!asked.container.empty())
    return "Runs on this host. Fettle restarts the container when the node fails.";
  if (!asked.no_restart.empty()) return "No restart: " + asked.no_restart + ".";
  if (!asked.other_unit.empty()) {
    return "No restart: it runs inside " + asked.other_unit + ", which may run other programs " +
           "too. If a restart is safe, add `unit` here and to `allow.units` in fettled.yaml.";
  }
  if (asked.local) return "No restart: it runs on this host, but no systemd service was found.";
  if (!asked.identity.answers) return "Did not answer during setup. Check the address.";
  return "No restart: that needs a member on the node's host, and `host` and `unit` here.";
}

std::string discover_yaml(const std::string& member, const Service& service) {
  return choice(4, "Each replica is a node, also after `--scale`. Fettle restarts one that fails.",
                "discover: {compose: " + list_of(service.discover) +
                    ", port: " + std::to_string(service.nodes.front().address.port) +
                    ", host: " + scalar(member) + "}");
}

/// What the spec takes for a node without `server`.
std::string default_server(const Service& service, const Node& node) {
  if (!node.follows || !service.backends.empty()) return node.name;
  return to_string(core::Address{core::network_name_of(node.asked.container), node.address.port});
}

std::string nodes_yaml(const std::string& member, const Service& service) {
  if (!service.discover.empty()) return discover_yaml(member, service);
  std::string text = "    nodes:\n";
  std::string said;
  const bool has_active = !std::ranges::all_of(service.nodes, &Node::backup);
  for (const Node& node : service.nodes) {
    const std::string why = (node.backup ? "A `backup` server. " : "") + about(node.asked);
    if (why != std::exchange(said, why)) text += choice(6, why);
    text += "      - {name: " + scalar(node.name);
    if (!node.follows) text += ", address: " + scalar(to_string(node.address));
    if (!node.server.empty() && node.server != default_server(service, node))
      text += ", server: " + scalar(node.server);
    if (node.asked.local) text += ", host: " + scalar(member);
    if (!node.asked.unit.empty()) text += ", unit: " + scalar(node.asked.unit);
    if (!node.asked.container.empty()) text += ", container: " + scalar(node.asked.container);
    if (node.follows) text += ", port: " + std::to_string(node.address.port);
    if (node.backup && service.listen && has_active) text += ", role: standby";
    text += "}\n";
  }
  return text;
}

std::string generic_probes_yaml(const Service& service) {
  if (service.identity.is_litellm) {
    return choice(4, "LiteLLM's /health sends a request to each of its models, paid ones too.",
                  std::string("probes: [{name: live, path: ") + kLiteLlmHealth + "}]");
  }
  std::string probes;
  const std::string& health = service.identity.health_path;
  if (health.empty()) {
    probes += choice(6, "No health path responds, so only the port is checked.",
                     "- {name: live, kind: tcp, start_period: 15m}");
  } else if (service.identity.judges_work || health != Identity{}.health_path) {
    probes += choice(6, "The health path that responded, and the time to load a model.",
                     "- {name: live, kind: http, path: " + health + ", start_period: 15m}");
  }
  const auto has_short_list = [](const Node& node) {
    constexpr std::size_t kListedMax = 32;  // an `http` probe reads 64 KiB
    const std::size_t listed = node.asked.identity.listed_ids.size();
    return listed > 0 && listed <= kListedMax;
  };
  if (std::ranges::all_of(service.nodes, has_short_list)) {
    probes += choice(6,
                     "Alerts if a node lists no model. Remove this if it lists none while it is "
                     "idle. With `affects: down`, Fettle also restarts it.",
                     "- {name: models, kind: http, path: /v1/models, json: {model: /data/0/id},\n"
                     "         interval: 10s, timeout: 10s, affects: degraded}");
  }
  return probes.empty() ? "" : "    probes:\n" + probes;
}

std::string engine_yaml(const Service& service) {
  const Identity& is = service.identity;
  std::string text =
      choice(4, "Selects the probes. Chosen because " + is.evidence + ".", "engine: " + is.engine);
  if (is.has_own_api) {
    text += choice(4, "No `model`: the servers have an API of their own.");
  } else if (is.engine == "generic") {
    text +=
        choice(4, "This profile asks the model nothing. To see hangs, add an `inference` probe.");
  } else if (is.several_models) {
    text += choice(4, "No `model`: the servers offer several models, or load them on demand.");
  } else if (is.model.empty()) {
    text += choice(4, "The servers named no common model. To check it, add `model: {id: NAME}`.");
  } else {
    text += choice(4, "From /v1/models. Another model is a fault, so edit this before you switch.",
                   "model: {id: " + scalar(is.model) + "}");
  }
  if (is.engine == "generic") text += generic_probes_yaml(service);
  if (is.engine == "generic" && is.judges_work) {
    text += choice(4, "Restarts a node whose requests wait in vain, or keep failing.",
                   "judge_by_work: true");
  }
  if (is.tls) text += choice(4, tls_advice(service.name, *is.tls), tls_line(service.name, *is.tls));
  if (service.has_key) {
    return text + choice(4, std::string("The probes send the key in ") + kKeyPath + ".",
                         "auth: {type: bearer, secret: api_key}");
  }
  if (!is.needs_key) return text;
  return text + choice(4, key_advice(service.name, is) + " Then uncomment the next line.",
                       "# " + auth_line(service.name));
}

std::string traffic_yaml(const Service& service) {
  if (service.listen) {
    const bool passes_all = service.in_place || (service.identity.has_own_api &&
                                                 core::is_loopback(service.listen->host));
    Words others;
    for (const core::Address& other : service.also_listen) others.push_back(to_string(other));
    return choice(4, "Fettle's gateway takes this service's requests here.",
                  "traffic: {kind: gateway, listen: " + scalar(to_string(*service.listen)) +
                      (others.empty() ? "" : ", also_listen: " + list_of(others)) +
                      (service.paths.empty() ? "" : ", paths: " + list_of(service.paths)) +
                      (passes_all ? ", transparent: true" : "") + ", keep_alive: true}");
  }
  if (service.socket.empty()) {
    return choice(4, service.backends.empty() ? "No `traffic`: no backend has these servers."
                                              : "No `traffic`: HAProxy has no admin socket.");
  }
  std::string text = choice(4, "Fettle takes a failed node out of traffic here.", "traffic:");
  text += "      kind: haproxy\n      socket: " + scalar(service.socket) + "\n";
  text += "      backend: " + list_of(service.backends) + "\n";
  if (service.requests.empty()) {
    return text + choice(6, "No `requests`: HAProxy does not send its request log to Fettle.");
  }
  return text + choice(6, "HAProxy reports each request here, so Fettle sees slow answers too.",
                       "requests: " + scalar(service.requests));
}

std::string pool_yaml(const Balancer& balancer, const Pool& pool) {
  if (pool.file.empty()) return choice(4, "No `traffic`: see what setup says to change.");
  std::string text = choice(4, "Fettle takes a failed node out of traffic here.", "traffic:");
  text += "      kind: " + balancer.kind + "\n      file: " + scalar(pool.file) + "\n";
  for (const auto& [key, value] : pool.settings) {
    text += "      " + key + ": " + scalar(value) + "\n";
  }
  return text;
}

std::string mode_yaml(const Plan& plan) {
  if (!plan.observes) {
    return choice(4, "To only alert, and record what Fettle would do, uncomment the next line.",
                  "# mode: observe");
  }
  return choice(
      4, "Fettle only alerts and records. To let it act and run drills, remove the next line.",
      "mode: observe");
}

std::string service_yaml(const std::string& member, const Service& service, const Plan& plan) {
  const auto [balancer, pool] = pool_of(plan.balancers, service.name);
  std::string why = service.backends.empty()
                        ? "Servers with the same engine and model."
                        : "The servers of HAProxy's backend " + few(service.backends) + ".";
  if (service.listen) why = "Servers that can stand in for each other.";
  if (pool != nullptr) why = "The servers of " + pool->name + " at " + balancer->title + ".";
  return choice(2, why, "- name: " + scalar(service.name)) + engine_yaml(service) +
         nodes_yaml(member, service) +
         (pool != nullptr ? pool_yaml(*balancer, *pool) : traffic_yaml(service)) + mode_yaml(plan);
}

std::string receiver_yaml(const Options& options) {
  if (options.receiver.empty()) {
    return "# No --receiver was given. To get alerts, uncomment these lines and set the URL.\n"
           "# receivers: [{name: oncall, kind: webhook, url: \"https://example.com/hook\"}]\n"
           "# route: {receiver: oncall}\n";
  }
  return "receivers:\n" +
         choice(
             2, std::string("The URL may hold a token, so it is kept in ") + kSecretPath + ".",
             "- {name: oncall, kind: " + kind_of_receiver(options) + ", url_secret: oncall_url}") +
         choice(0, "All alerts go to this receiver.", "route: {receiver: oncall}");
}

std::string drills_yaml(const std::vector<Service>& services) {
  std::string drills;
  std::string none;
  for (const Service& service : services) {
    if (!service.no_drill.empty()) {
      none += choice(0, "No drill for " + service.name + ": " + service.no_drill + ".");
      continue;
    }
    const std::string node =
        service.drill_node.empty() ? "" : ", node: " + scalar(service.drill_node);
    drills +=
        choice(2, "Kills one server, but only when you run: fettle drill start " + service.drill(),
               "- {name: " + scalar(service.drill()) + ", service: " + scalar(service.name) + node +
                   ", fault: unit.kill}");
    drills += choice(
        2, "Freezes one server. `lasts` leaves time for its restart and for loading the model.",
        "- {name: " + scalar(service.hang_drill()) + ", service: " + scalar(service.name) + node +
            ", fault: unit.freeze, lasts: 25m}");
  }
  return none + (drills.empty() ? "" : "drills:\n" + drills);
}

std::string allowed_files(const Plan& plan) {
  std::string text;
  for (const Balancer& balancer : plan.balancers) {
    Words files;
    for (const Pool& pool : balancer.pools) {
      if (!pool.file.empty() && !has(files, pool.file)) files.push_back(pool.file);
    }
    if (files.empty()) continue;
    text += choice(2, "The files through which Fettle steers " + balancer.title + ".",
                   balancer.kind + ": " + list_of(files));
  }
  return text;
}

/// Those of the nodes, and those of the load balancers that Fettle reloads.
Words allowed_containers(const Plan& plan) {
  Words containers;
  const auto add = [&](const std::string& name) {
    if (!name.empty() && !has(containers, name)) containers.push_back(name);
  };
  for (const Service& service : plan.services) {
    for (const Node& node : service.nodes) add(core::without_replica(node.asked.container));
  }
  for (const Balancer& balancer : plan.balancers) {
    for (const Pool& pool : balancer.pools) {
      for (const auto& [key, value] : pool.settings) {
        if (key == "container" && !pool.file.empty()) add(value);
      }
    }
  }
  return containers;
}

}  // namespace

std::string drop_in_text(const Plan& plan) {
  Words lines;
  for (const Balancer& balancer : plan.balancers) {
    for (const Pool& pool : balancer.pools) {
      if (!pool.sandbox.empty() && !has(lines, pool.sandbox)) lines.push_back(pool.sandbox);
    }
  }
  if (lines.empty()) return "";
  return "# Written by `fettle setup`: fettled keeps a load balancer's files here.\n[Service]\n" +
         joined(lines, "\n") + "\n";
}

std::string member_yaml(const std::string& member, const Plan& plan) {
  std::string files = allowed_files(plan);
  if (const Words addresses = plan.gateway_addresses(); !addresses.empty()) {
    files += choice(2, "Where Fettle's gateway may listen.", "gateway: " + list_of(addresses));
  }
  std::string socket;
  Words units;
  const Words containers = allowed_containers(plan);
  for (const Service& service : plan.services) {
    if (!service.socket.empty()) socket = service.socket;
    for (const Node& node : service.nodes) {
      if (!node.asked.unit.empty() && !has(units, node.asked.unit))
        units.push_back(node.asked.unit);
    }
  }
  std::string text = kHeading;
  text += choice(0, "Keep this name, even if the host gets a new one.", "name: " + scalar(member));
  text += choice(0, "The files that describe the services.", "spec: " + list_of({kSpecPattern}));
  if (!containers.empty() && !plan.container_socket.empty()) {
    text += choice(0, "The socket of the container runtime.",
                   "container_socket: " + scalar(plan.container_socket));
  }
  if (socket.empty() && files.empty() && units.empty() && containers.empty()) {
    return text + choice(0, "No `allow`: Fettle may change nothing on this host.");
  }
  text += choice(0, "Fettle may change only these things on this host.", "allow:");
  if (!socket.empty())
    text += choice(2, "HAProxy's admin socket.", "haproxy: " + list_of({socket}));
  text += files;
  if (!units.empty()) text += choice(2, "The model servers' units.", "units: " + list_of(units));
  if (!containers.empty())
    text += choice(2, "The containers that Fettle restarts, or in which it reloads nginx.",
                   "containers: " + list_of(containers));
  return text;
}

std::string group_yaml(const std::string& member, const Options& options) {
  const std::string address = scalar(to_string(core::Address{options.address, core::kClusterPort}));
  const std::string tls = kTlsFolder;
  std::string text = "listen:\n";
  text += choice(2, "Other members connect here, with mutual TLS.", "cluster: " + address);
  text += choice(2, "The API and the page, with TLS and tokens. /metrics is open to the network.",
                 "api: " + scalar(to_string(core::Address{options.address, core::kApiPort})));
  text += "cluster:\n  name: " + scalar(options.cluster) + "\n";
  text += choice(2, "The first voter. Members that join later need no line here.", "members:");
  text += "    - {name: " + scalar(member) + ", address: " + address + "}\n";
  text += choice(0, "The group's CA, and this member's certificate.", "tls:");
  text += "  ca: " + tls + "ca.pem\n";
  text += "  cert: " + tls + member + ".pem\n";
  text += "  key: " + tls + member + ".key\n";
  text += choice(2, "Signs the certificates of hosts that join. Keep a copy.",
                 "ca_key: " + tls + "ca.key");
  return text;
}

std::string spec_yaml(const std::string& member, const Plan& plan, const Options& options) {
  const std::vector<Service>& services = plan.services;
  std::string text = std::string(kHeading) + "version: 2\n";
  text += services.empty() ? "# No model server was found.\n" : "services:\n";
  for (const Service& service : services) text += service_yaml(member, service, plan);
  return text + receiver_yaml(options) + drills_yaml(services);
}

}  // namespace fettle::cli::setup
