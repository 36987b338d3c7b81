#include "directors/gateway/service_list.h"

#include <algorithm>
#include <set>

namespace fettle::directors {
namespace {

gateway::ServiceConfig config_of_options(const core::Options& options) {
  gateway::ServiceConfig config;
  config.name = core::text_option(options, "service_name");
  config.listen = core::text_option(options, "listen");
  config.paths = core::list_option(options, "paths");
  if (const auto wait = options.find("wait"); wait != options.end()) {
    if (const auto* span = std::get_if<core::Duration>(&wait->second)) config.wait = *span;
    config.wait_is_fixed = true;
  }
  config.body_max = static_cast<std::uint64_t>(
      core::integer_option(options, "body_max", static_cast<std::int64_t>(config.body_max)));
  if (options.contains("last_node")) config.last_node = core::flag_option(options, "last_node");
  if (options.contains("hold_back")) config.hold_back = core::flag_option(options, "hold_back");
  config.keep_alive = core::flag_option(options, "keep_alive");
  config.transparent = core::flag_option(options, "transparent");
  config.also_listen = core::list_option(options, "also_listen");
  return config;
}

/// Empty: it has no address now, or must get no requests.
std::string container_host(const ServiceList& list, const gateway::ServerConfig& before) {
  if (!list.containers) return before.host;
  const auto container = list.containers->find(before.name);
  if (container == list.containers->end() || list.withholds(before.name)) return "";
  const std::set<std::string>& addresses = container->second.addresses;
  const auto address = addresses.empty() ? std::nullopt : core::parse_address(*addresses.begin());
  return address ? address->host : "";
}

bool fits_its_share(const ServiceList& list, const std::vector<std::string>& models) {
  std::size_t bytes = 0;
  for (const std::string& model : models) bytes += model.size() + sizeof R"("")";
  return bytes * list.servers.size() <= ServiceList::kModelBytesMax;
}

}  // namespace

std::string declared_version(const core::GatewayWatch& watch, const core::GatewayNode& node) {
  return watch.engine + " " + watch.model.id + " " + watch.model.revision + " " +
         std::to_string(node.rollout);
}

std::string declared_part(const std::string& version) {
  return version.substr(0, version.find(gateway::kServedMark));
}

bool ServiceList::withholds(const std::string& server) const {
  if (!containers) return false;
  const auto container = containers->find(server);
  if (container == containers->end() || container->second.admitted) return false;
  return std::ranges::any_of(*containers, [](const auto& one) {
    return one.second.admitted && !one.second.addresses.empty();
  });
}

gateway::ServiceConfig ServiceList::config(const gateway::ServiceConfig& saved) const {
  gateway::ServiceConfig config = config_of_options(options);
  if (!watch.model.id.empty()) config.models = {watch.model.id};
  if (!watch.model.previous.empty()) config.models.push_back(watch.model.previous);
  config.health_path = watch.health_path;
  config.engine = watch.engine;
  config.host_check = host_check;
  config.posts_are_work = watch.judges_work;
  config.maintained_until_ms = static_cast<std::uint64_t>(watch.maintained_until.ms);
  config.leaves_within = watch.leaves_within;
  config.continuation = continuation.value_or(saved.continuation);
  config.proof_ended = continuation ? proof_ended : saved.proof_ended;
  std::map<std::string, const gateway::ServerConfig*> known;
  for (const gateway::ServerConfig& server : saved.servers) known[server.name] = &server;
  std::set<std::string> listed;
  for (const auto& [name, node] : watch.nodes) {
    if (!servers.contains(name) || !listed.insert(servers.at(name)).second) continue;
    const auto before = known.find(servers.at(name));
    gateway::ServerConfig& server = config.servers.emplace_back();
    if (before != known.end()) server = *before->second;
    server.name = servers.at(name);
    server.host = node.follows_container ? container_host(*this, server) : node.address.host;
    server.port = node.address.port;
    server.last_resort = node.last_resort;
    server.tls.reset();
    if (const core::TlsSpec& tls = watch.tls; !tls.ca.empty()) {
      const bool by_name = tls.server_name.empty() && node.follows_container;
      server.tls = {tls.ca, tls.client_cert, tls.client_key,
                    by_name ? node.address.host : tls.server_name};
    }
    const std::string declared = declared_version(watch, node);
    if (declared_part(server.version) != declared) server.models.clear();
    if (const auto read = models.find(server.name); read != models.end()) {
      server.models = read->second;
    }
    if (!fits_its_share(*this, server.models)) server.models.clear();
    if (const auto read = remote_models.find(server.name); read != remote_models.end()) {
      server.remote_models = read->second;
    }
    if (server.models.empty()) server.remote_models.clear();  // a part of them, so bounded alike
    const auto seen = served.find(name);
    if (seen != served.end()) {
      server.version = declared + gateway::kServedMark + seen->second;
    } else if (declared_part(server.version) != declared) {
      server.version = declared;
    }
  }
  return config;
}

gateway::Suspicions ServiceList::suspicions(const core::Suspicions& judged, bool may_return) const {
  gateway::Suspicions order{.service = core::text_option(options, "service_name"),
                            .stalled = judged.stalled,
                            .slow = judged.slow,
                            .failing = judged.failing,
                            .full = judged.full,
                            .batching = judged.batching,
                            .preparing = judged.preparing,
                            .recovering = watch.recovering || may_return,
                            .dropped = judged.dropped};
  for (const auto& [name, node] : watch.nodes) {
    if (node.hangs) order.dead.push_back(servers.at(name));
  }
  for (const auto& [server, names] : loaded) {
    if (fits_its_share(*this, names)) order.loaded[server] = names;
  }
  return order;
}

gateway::ServiceConfig ServiceList::with_states(gateway::ServiceConfig config) const {
  std::set<std::string> out;
  for (const auto& [name, node] : watch.nodes) {
    if (node.out && servers.contains(name)) out.insert(servers.at(name));
  }
  for (gateway::ServerConfig& server : config.servers) {
    server.starts_as = out.contains(server.name) ? gateway::Admin::Maint : gateway::Admin::Ready;
  }
  return config;
}

}  // namespace fettle::directors
