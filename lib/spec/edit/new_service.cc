#include "spec/edit/new_service.h"

#include <algorithm>
#include <utility>

#include "base/text.h"
#include "core/model/container_name.h"
#include "core/model/ip_range.h"
#include "spec/edit/yaml_edit.h"

namespace fettle::spec::edit {
namespace {

/// Collects the keys of a map on one line.
class FlowMap {
 public:
  FlowMap& add(const std::string& key, const std::string& yaml) {
    pairs_.push_back(key + ": " + yaml);
    return *this;
  }
  /// An empty text adds nothing.
  FlowMap& text(const std::string& key, const std::string& text) {
    return text.empty() ? *this : add(key, scalar(text));
  }
  FlowMap& list(const std::string& key, const std::vector<std::string>& texts) {
    return texts.empty() ? *this : add(key, list_of(texts));
  }
  [[nodiscard]] std::string yaml() const { return "{" + joined(pairs_) + "}"; }

 private:
  std::vector<std::string> pairs_;
};

/// No profile says how to probe such servers.
bool is_generic(const core::ServerTraits& servers) {
  return servers.engine.empty() || servers.engine == "generic";
}

/// Without a canary, a hang of an idle server is not found, and no stream is continued.
bool gets_generic_canary(const NewService& service) {
  const core::ServerTraits& servers = service.servers;
  return is_generic(servers) && !servers.model.empty() && !servers.is_proxy &&
         (service.gateway || !service.is_only_found);
}

Entry model_entry(const NewService& service) {
  const core::ServerTraits& servers = service.servers;
  if (!servers.model.empty() && !service.model_may_change) {
    return {"From /v1/models. Another model is a fault, so edit this before you switch.", "model",
            FlowMap().text("id", servers.model).yaml()};
  }
  if (servers.has_own_api) return {"No `model`: the servers have an API of their own."};
  if (is_generic(servers) && !gets_generic_canary(service))
    return {"This profile asks the model nothing. To see hangs, add an `inference` probe."};
  if (servers.several_models)
    return {"No `model`: the servers offer several models, or load them on demand."};
  if (servers.model.empty())
    return {"The servers named no common model. To check it, add `model: {id: NAME}`."};
  return {"No `model`, so that you can start the server with another."};
}

Entry live_probe(const core::ServerTraits& servers) {
  if (servers.health_path.empty()) {
    return {"No health path responds, so only the port is checked.", "",
            "{name: live, kind: tcp, start_period: 15m}"};
  }
  std::string why = "The time to load a model.";
  if (servers.judges_work) why = "The health path that responded, and the time to load a model.";
  if (servers.is_proxy)
    why = "LiteLLM's /health sends a request to each of its models, paid ones too.";
  return {why, "",
          "{name: live, kind: http, path: " + scalar(servers.health_path) + ", start_period: 15m}"};
}

Entry probes_entry(const NewService& service) {
  const core::ServerTraits& servers = service.servers;
  Entry probes{.key = "probes"};
  if (!is_generic(servers)) {
    if (servers.sleeps) probes.below.push_back({.value = "{name: canary, sleeps: true}"});
    return probes;
  }
  probes.below.push_back(live_probe(servers));
  if (gets_generic_canary(service)) {
    probes.below.push_back(
        {"Asks the model for a few tokens. Remove this if requests cost money.", "",
         "{name: canary, kind: inference, interval: 30s, timeout: 1m, fall: 2, rise: 1}"});
  }
  if (servers.has_short_model_list && service.is_editable && !servers.is_proxy) {
    probes.below.push_back(
        {"Alerts if a node lists no model. Remove this if it lists none while it is idle. With "
         "`affects: down`, Fettle also restarts it.",
         "",
         "{name: models, kind: http, path: /v1/models, json: {model: /data/0/id},\n"
         "interval: 10s, timeout: 10s, affects: degraded}"});
  }
  return probes;
}

Entry nodes_entry(const std::vector<NewNode>& nodes) {
  Entry list{.key = "nodes"};
  std::string said;
  for (const NewNode& node : nodes) {
    const bool is_repeated = std::exchange(said, node.why) == node.why;
    list.below.push_back({is_repeated ? "" : node.why, "", build_node(node)});
  }
  return list;
}

Entry traffic_entry(const NewService& service, const NewGateway& gateway) {
  std::vector<std::string> others;
  for (std::size_t i = 1; i < gateway.listen.size(); ++i)
    others.push_back(to_string(gateway.listen[i]));
  const core::Address& first = gateway.listen.front();
  FlowMap traffic;
  traffic.add("kind", "gateway").text("listen", to_string(first)).list("also_listen", others);
  traffic.list("hosts", gateway.hosts).list("paths", gateway.paths);
  // Unknown paths may control the server, so they pass only for clients that could reach it anyway.
  const bool passes_own_api = service.servers.has_own_api && !gateway.is_shared &&
                              core::is_loopback(first.host) &&
                              !service.given.contains("traffic.transparent");
  if (gateway.in_place || passes_own_api) traffic.add("transparent", "true");
  if (!service.given.contains("traffic.keep_alive")) traffic.add("keep_alive", "true");
  return {"Fettle's gateway takes this service's requests here.", "traffic", traffic.yaml()};
}

}  // namespace

std::string one_line(const Entry& entry) {
  if (std::string line = entry.value; !line.empty()) {
    std::ranges::replace(line, '\n', ' ');
    return line;
  }
  std::vector<std::string> parts;
  bool is_list = true;
  for (const Entry& one : entry.below) {
    if (one.is_comment()) continue;
    is_list = one.key.empty();
    parts.push_back((is_list ? "" : one.key + ": ") + one_line(one));
  }
  return is_list ? "[" + joined(parts) + "]" : "{" + joined(parts) + "}";
}

std::string list_of(std::vector<std::string> texts) {
  for (std::string& text : texts) text = scalar(text);
  return "[" + joined(texts) + "]";
}

std::string usual_service_name(const core::ServerTraits& servers) {
  if (!servers.model.empty()) return lower_case(servers.model.substr(servers.model.rfind('/') + 1));
  if (!servers.engine.empty()) return servers.engine;
  return servers.has_own_api ? "app" : "generic";
}

Entry build_service(const NewService& service) {
  const core::ServerTraits& servers = service.servers;
  Entry item;
  const auto add = [&](Entry entry) {
    if (!service.given.contains(entry.key)) item.below.push_back(std::move(entry));
  };
  add({"", "name", scalar(service.name)});
  add({"Selects the probes. Chosen because " + service.evidence + ".", "engine",
       is_generic(servers) ? "generic" : scalar(servers.engine)});
  add(model_entry(service));
  add(probes_entry(service));
  if (is_generic(servers) && servers.judges_work)
    add({"Restarts a node whose requests wait in vain, or keep failing.", "judge_by_work", "true"});
  if (service.tls) add({service.tls->why, "tls", build_tls(*service.tls)});
  if (!service.key_secret.empty()) {
    add({"The probes send the key in /etc/fettle/secrets/" + service.key_secret + ".", "auth",
         build_auth(service.key_secret)});
  }
  add(nodes_entry(service.nodes));
  if (service.gateway) add(traffic_entry(service, *service.gateway));
  return item;
}

std::string build_node(const NewNode& node) {
  FlowMap map;
  map.text("name", node.name);
  if (!node.follows_container) map.text("address", to_string(node.address));
  map.text("server", node.server);
  const std::string unit =
      node.container.empty() ? node.unit : core::unit_of_container(node.container);
  if (node.has_parts && !unit.empty() && !node.follows_container) {
    std::vector<std::string> parts{build_part({node.host, unit})};
    for (const std::string& further : node.further_parts)
      parts.push_back(build_part({node.host, further}));
    map.add("parts", "[" + joined(parts) + "]");
  } else {
    map.text("host", node.host).text("unit", node.unit).text("container", node.container);
  }
  if (node.follows_container) map.add("port", std::to_string(node.address.port));
  if (node.is_standby) map.add("role", "standby");
  return map.yaml();
}

std::string build_part(const core::PartSpec& part) {
  const std::string container = core::container_of(part.unit);
  FlowMap map;
  map.text("host", part.host).text("unit", container.empty() ? part.unit : "");
  return map.text("container", container).list("gpus", part.gpus).yaml();
}

std::string build_tls(const NewTls& tls) {
  return FlowMap().text("ca", tls.ca).text("server_name", tls.server_name).yaml();
}

std::string build_auth(const std::string& secret) {
  return FlowMap().add("type", "bearer").text("secret", secret).yaml();
}

}  // namespace fettle::spec::edit
