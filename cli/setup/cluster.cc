#include "cli/setup/cluster.h"

#include "base/text.h"
#include "core/model/ip_range.h"
#include "core/model/spec/gateway_watch.h"
#include "spec/addresses.h"
#include "spec/edit/yaml_edit.h"
#include "spec/parse.h"
#include "spec/text.h"

namespace fettle::cli::setup {
namespace {

bool is_for_containers(const std::string& interface) {
  return std::ranges::any_of(
      std::array{"docker", "br-", "podman", "cni", "veth", "virbr", "flannel", "lxcbr"},
      [&](const char* prefix) { return interface.starts_with(prefix); });
}

/// The spec files as they will be once the plan is carried out.
spec::edit::Files planned_spec_files(const Found& found, const Plan& plan) {
  std::map<std::string, std::string> texts = found.files;
  for (const File& file : plan.files) texts[file.path] = file.text;
  spec::edit::Files files;
  for (const auto& [path, text] : texts) {
    if (path.contains("/conf.d/")) files.push_back({path, spec::as_utf8(text)});
  }
  return files;
}

std::vector<core::ServiceSpec> services_of(const spec::edit::Files& files) {
  auto parsed = spec::parse(files, spec::Strictness::Apply).spec;
  return parsed ? std::move(parsed->services) : std::vector<core::ServiceSpec>();
}

/// No file of the operator has the nodes' addresses too.
bool is_only_in_spec(const core::ServiceSpec& service) {
  return service.traffic.kind.empty() || service.traffic.kind == core::kGatewayKind;
}

core::Address as_numeric(const core::Address& local) {
  const bool named = local.host == "localhost" || spec::is_wildcard(local.host);
  return {named ? "127.0.0.1" : local.host, local.port};
}

/// A new entry comes first, since the host configuration is written last.
void plan_edits(const Found& found, const spec::edit::Files& before, const spec::edit::Files& after,
                Plan& plan) {
  for (std::size_t i = 0; i < after.size(); ++i) {
    const auto& [path, text] = after[i];
    if (text == before[i].text) continue;
    const auto planned = std::ranges::find(plan.files, path, &File::path);
    if (planned != plan.files.end()) {
      planned->text = text;
    } else {
      plan.files.insert(plan.files.begin(), {path, text, false, found.files.at(path)});
    }
  }
}

}  // namespace

Result<std::string> choose_own_address(const std::vector<Interface>& interfaces,
                                       const std::string& routes) {
  Words defaults;
  for (const std::string& line : split(routes, "\n")) {
    constexpr std::size_t kMask = 7;
    const Words cells = split(line, " \t");
    if (cells.size() > kMask && cells[1] == "00000000" && cells[kMask] == "00000000") {
      defaults.push_back(cells[0]);
    }
  }
  Words candidates;
  for (const Interface& one : interfaces) {
    if (core::is_hosts_own(one.ip)) continue;
    if (!defaults.empty() && one.name == defaults.front()) return one.ip;
    if (!is_for_containers(one.name)) candidates.push_back(one.ip);
  }
  if (candidates.size() == 1) return candidates.front();
  return fail(Code::Invalid, "Pass --address IP, at which the other host reaches this one." +
                                 (candidates.empty() ? "" : " It has " + few(candidates) + "."));
}

bool means_this_host(const std::string& host) {
  return core::is_loopback(host) || spec::is_wildcard(host);
}

bool also_listens_on(const Found& found, const core::Address& local, const std::string& ip) {
  const core::Address near = as_numeric(local);
  const core::Address far{ip, local.port};
  if (const Container* container = container_at(found.containers, near, true)) {
    return container == container_at(found.containers, far, true);
  }
  const Listener* own = listener_at(found.listeners, near);
  const Listener* open = listener_at(found.listeners, far);
  return own != nullptr && open != nullptr && own->pids == open->pids;
}

std::string loopback_advice(const Found& found, const core::Address& local) {
  const std::string port = std::to_string(local.port);
  if (const Container* container = container_at(found.containers, as_numeric(local), true)) {
    return "The container " + container->name + " publishes port " + port +
           " only on loopback. Publish it without `127.0.0.1:`.";
  }
  if (listener_at(found.listeners, as_numeric(local)) == nullptr) {
    return "Nothing listens at " + to_string(local) + ". Start that server.";
  }
  return "The server at port " + port +
         " listens only on loopback. Start it with `--host 0.0.0.0`, or Ollama with "
         "OLLAMA_HOST=0.0.0.0.";
}

void open_nodes(const Found& found, const std::string& ip, Plan& plan) {
  for (Service& service : plan.services) {
    if (!service.backends.empty() || pool_of(plan.balancers, service.name).second != nullptr) {
      continue;
    }
    for (Node& node : service.nodes) {
      if (means_this_host(node.address.host) && also_listens_on(found, node.address, ip)) {
        node.address.host = ip;
      }
    }
  }
}

void open_nodes_in_files(const Found& found, const std::string& ip, Plan& plan) {
  const spec::edit::Files before = planned_spec_files(found, plan);
  spec::edit::Files files = before;
  for (const core::ServiceSpec& service : services_of(before)) {
    if (!is_only_in_spec(service)) continue;
    for (const core::NodeSpec& node : service.nodes) {
      if (!means_this_host(node.address.host) || !also_listens_on(found, node.address, ip))
        continue;
      const std::string address = scalar(to_string(core::Address{ip, node.address.port}));
      const Status set = spec::edit::set_key(files, {"services", service.name, "nodes", node.name},
                                             "address", address);
      if (!set) plan.notes.push_back(set.error().what + ".");
    }
  }
  plan_edits(found, before, files, plan);
}

std::optional<std::string> host_for_cluster(const std::vector<core::Address>& listen,
                                            const std::string& ip) {
  for (const core::Address& at : listen) {
    if (at.host == ip) return ip;
    if (spec::is_wildcard(at.host)) return ip.contains(':') ? "::" : "0.0.0.0";
  }
  return std::nullopt;
}

void set_address_of_unit(const Found& found, const std::string& unit, const core::Address& address,
                         Plan& plan) {
  const spec::edit::Files before = planned_spec_files(found, plan);
  spec::edit::Files files = before;
  for (const core::ServiceSpec& service : services_of(before)) {
    for (const core::NodeSpec& node : service.nodes) {
      if (node.unit != unit || !means_this_host(node.address.host)) continue;
      const Status set = spec::edit::set_key(files, {"services", service.name, "nodes", node.name},
                                             "address", scalar(to_string(address)));
      if (!set) plan.notes.push_back(set.error().what + ".");
    }
  }
  plan_edits(found, before, files, plan);
}

void check_cluster_has_engines(const Found& found, Plan& plan) {
  if (!plan.founds_group || !plan.obstacle.empty() || !plan.services.empty() ||
      !services_of(planned_spec_files(found, plan)).empty())
    return;
  Words engines;
  for (const Listener& one : found.listeners) {
    if (names_engine(one.command) && !is_proxy(one.command))
      engines.push_back(to_string(one.address));
  }
  for (const Container& one : found.containers) {
    if (names_engine(joined(one.command, " "))) engines.push_back("the container " + one.name);
  }
  const std::string empty = "The cluster would be empty, although an engine runs on this host";
  if (found.has_up) {
    plan.obstacle = empty +
                    " under `fettle up`. While that serves, `fettle setup --invite NAME` takes it "
                    "over. Add --replace if this host is set up.";
  } else if (found.has_up_in_container) {
    plan.obstacle = empty +
                    ", with `fettle up` as its container's entrypoint. Setup cannot take that "
                    "over. In the folder of its Compose project, run `fettle uninstall` and "
                    "`docker compose up -d`. Then run this command again.";
  } else if (!engines.empty()) {
    plan.obstacle = empty + " (" + few(engines) +
                    "). Name it with --node HOST:PORT, or run it as a systemd unit, so that Fettle "
                    "can restart it. For a voter without engines, stop it first.";
  }
}

void check_nodes_are_open(const Found& found, const Options& options, Plan& plan) {
  Words hidden;
  Words advice;
  for (const core::ServiceSpec& service : services_of(planned_spec_files(found, plan))) {
    for (const core::NodeSpec& node : service.nodes) {
      if (!means_this_host(node.address.host)) continue;
      hidden.push_back(node.name);
      const bool mendable =
          is_only_in_spec(service) && !also_listens_on(found, node.address, options.address);
      const std::string how =
          mendable ? loopback_advice(found, node.address)
                   : "Change it in the spec and the load balancer before another host joins.";
      if (!has(advice, how)) advice.push_back(how);
    }
  }
  if (hidden.empty()) return;
  const std::string text = "Other members cannot reach the loopback address of " + few(hidden) +
                           ". " + joined(advice, " ");
  if (options.invite.empty()) {
    plan.notes.push_back(text);
  } else if (plan.obstacle.empty()) {
    plan.obstacle = text + " Then run this command again.";
  }
}

}  // namespace fettle::cli::setup
