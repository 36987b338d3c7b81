#include "cli/setup/yaml.h"

#include "base/text.h"
#include "cli/setup/access_advice.h"
#include "core/model/container_name.h"
#include "core/model/ip_range.h"

namespace fettle::cli::setup {
namespace {

using spec::edit::Entry;
using spec::edit::list_of;

constexpr const char* kHeading =
    "# Written by `fettle setup`. You may edit this file; then run `systemctl reload fettled`.\n"
    "# With several voters, the spec changes only by `fettle apply -f /etc/fettle/conf.d`.\n"
    "# All keys: /usr/share/doc/fettle/docs/reference/spec.md\n";

constexpr const char* kSteersHere = "Fettle takes a failed node out of traffic here.";

/// A comment, and the line that it explains, if there is one.
std::string choice(std::size_t indent, const std::string& why, const std::string& line = "") {
  const std::string blanks(indent, ' ');
  return wrapped(blanks + "# ", why) + (line.empty() ? "" : blanks + line + "\n");
}

/// In block style, with its comments. `mark` is what stands before its first line.
std::string block_of(const Entry& entry, std::size_t indent, const std::string& mark = "") {
  const std::size_t outer = indent - mark.size();
  std::string text = entry.why.empty() ? "" : choice(outer, entry.why);
  if (entry.is_comment()) return text;
  const std::string start = std::string(outer, ' ') + mark;
  if (entry.key.empty() && entry.value.empty()) {
    for (const Entry& one : entry.below)
      text += block_of(one, indent + 2, &one == entry.below.data() ? "- " : "");
    return text;
  }
  text += start + (entry.key.empty() ? "-" : entry.key + ":");
  if (!entry.value.empty())
    text += " " + joined(split(entry.value, "\n"), "\n" + std::string(indent + 3, ' '));
  text += "\n";
  for (const Entry& one : entry.below) text += block_of(one, indent + 2);
  return text;
}

std::string about(const Asked& asked) {
  if (asked.has_parts)
    return "A model in several parts, which restart together. `fettle join` adds other hosts' "
           "parts.";
  if (!asked.unit.empty())
    return "Runs on this host. Fettle restarts the unit when the node fails.";
  if (asked.auto_removed)
    return "Runs on this host. It was started with --rm, so a crash leaves nothing to restart.";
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

Entry discover_entry(const std::string& member, const Service& service) {
  return {
      "Each replica is a node, also after `--scale`. Fettle restarts one that fails.", "discover",
      "{compose: " + list_of(service.discover) + ", port: " +
          std::to_string(service.nodes.front().address.port) + ", host: " + scalar(member) + "}"};
}

/// What the spec takes for a node without `server`.
std::string default_server(const Service& service, const Node& node) {
  if (!node.follows || !service.backends.empty()) return node.name;
  return to_string(core::Address{core::network_name_of(node.asked.container), node.address.port});
}

std::vector<spec::edit::NewNode> describe_nodes(const std::string& member, const Service& service) {
  std::vector<spec::edit::NewNode> nodes;
  const bool has_active = !std::ranges::all_of(service.nodes, &Node::backup);
  for (const Node& node : service.nodes) {
    nodes.push_back({.name = node.name,
                     .address = node.address,
                     .follows_container = node.follows,
                     .server = node.server == default_server(service, node) ? "" : node.server,
                     .host = node.asked.local ? member : "",
                     .unit = node.asked.unit,
                     .container = node.asked.container,
                     .is_standby = node.backup && service.listen && has_active,
                     .why = (node.backup ? "A `backup` server. " : "") + about(node.asked),
                     .has_parts = node.asked.has_parts,
                     .further_parts = node.asked.further_parts});
  }
  return nodes;
}

/// Replicas must serve the same model, and a shared listener tells its services apart by theirs.
bool model_may_change(const Service& service, const Plan& plan) {
  const bool is_alone = service.nodes.size() == 1 && service.discover.empty();
  const bool shares_listener =
      service.listen && std::ranges::count(plan.services, service.listen, &Service::listen) > 1;
  return (is_alone && !shares_listener) || service.identity.model.empty();
}

spec::edit::NewService describe(const std::string& member, const Service& service,
                                const Plan& plan) {
  const Identity& is = service.identity;
  spec::edit::NewService found{
      .name = service.name,
      .servers = traits_of(service.nodes),
      .evidence = is.evidence,
      .key_secret = service.has_key ? "api_key" : service.own_secret,
      .model_may_change = service.in_place || model_may_change(service, plan),
      .is_only_found = true};
  found.servers.sleeps = service.sleeps;
  if (service.discover.empty()) found.nodes = describe_nodes(member, service);
  if (is.tls) found.tls = describe_tls(service.name, *is.tls);
  if (service.listen) {
    found.gateway = {
        .listen = {*service.listen}, .in_place = service.in_place, .paths = service.paths};
    std::ranges::copy(service.also_listen, std::back_inserter(found.gateway->listen));
  }
  return found;
}

Entry haproxy_entry(const Service& service) {
  if (service.socket.empty()) {
    return {service.backends.empty() ? "No `traffic`: no backend has these servers."
                                     : "No `traffic`: HAProxy has no admin socket."};
  }
  Entry requests{"No `requests`: HAProxy does not send its request log to Fettle."};
  if (!service.requests.empty()) {
    requests = {"HAProxy reports each request here, so Fettle sees slow answers too.", "requests",
                scalar(service.requests)};
  }
  return {.why = kSteersHere,
          .key = "traffic",
          .below = {{"", "kind", "haproxy"},
                    {"", "socket", scalar(service.socket)},
                    {"", "backend", list_of(service.backends)},
                    requests}};
}

Entry pool_entry(const Balancer& balancer, const Pool& pool) {
  if (pool.file.empty()) return {"No `traffic`: see what setup says to change."};
  Entry traffic{.why = kSteersHere,
                .key = "traffic",
                .below = {{"", "kind", balancer.kind}, {"", "file", scalar(pool.file)}}};
  for (const auto& [key, value] : pool.settings) traffic.below.push_back({"", key, scalar(value)});
  return traffic;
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
  Entry item = spec::edit::build_service(describe(member, service, plan));
  item.why = service.backends.empty()
                 ? "Servers with the same engine and model."
                 : "The servers of HAProxy's backend " + few(service.backends) + ".";
  if (service.listen) item.why = "Servers that can stand in for each other.";
  if (service.in_place) item.why = "One server, at whose former address the gateway listens.";
  if (pool != nullptr) item.why = "The servers of " + pool->name + " at " + balancer->title + ".";
  auto nodes = std::ranges::find(item.below, "nodes", &Entry::key);
  if (!service.discover.empty()) *nodes = discover_entry(member, service);
  if (service.identity.needs_key && !service.has_key) {
    item.below.insert(
        nodes, {{key_advice(service.name, service.identity) + " Then uncomment the next line."},
                {auth_line(service.name)}});
  }
  if (pool != nullptr) {
    item.below.push_back(pool_entry(*balancer, *pool));
  } else if (!service.listen) {
    item.below.push_back(haproxy_entry(service));
  }
  return block_of(item, 2) + mode_yaml(plan);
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
    for (const Node& node : service.nodes) {
      add(core::without_replica(node.asked.container));
      for (const std::string& part : node.asked.further_parts) add(core::container_of(part));
    }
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
      Words own{node.asked.unit};
      std::ranges::copy(node.asked.further_parts, std::back_inserter(own));
      for (const std::string& unit : own) {
        if (!unit.empty() && !core::is_container(unit) && !has(units, unit)) units.push_back(unit);
      }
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
