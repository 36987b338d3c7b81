#include "api/views/discovery.h"

#include "core/health/serving.h"

namespace fettle::api {

using nlohmann::ordered_json;

namespace {

constexpr std::string_view kDiscovery = "/v1/discovery";

/// Calls `take` for each node of the wanted services that has not left the spec.
template <typename Take>
void each_node(const core::State& state, const std::string& wanted, Take take) {
  for (const core::ServiceSpec& service : state.spec.services) {
    if (!wanted.empty() && service.name != wanted) continue;
    for (const core::NodeSpec& node : service.nodes) {
      if (node.role != core::NodeRole::Leaving) take(service, node, state.nodes.at(node.name));
    }
  }
}

bool is_serving(const core::State& state, const std::string& node) {
  return core::gets_traffic(state, node) && core::serves(state, node);
}

}  // namespace

ordered_json discovery_view(const core::State& state, const std::string& wanted) {
  ordered_json nodes = ordered_json::array();
  each_node(state, wanted, [&](const auto& service, const auto& spec, const auto& node) {
    nodes.push_back({{"service", service.name},
                     {"name", spec.name},
                     {"address", to_string(spec.address)},
                     {"zone", spec.zone},
                     {"role", to_string(node.role)},
                     {"verdict", to_string(node.verdict)},
                     {"serving", is_serving(state, spec.name)}});
  });
  return {{"revision", state.revision}, {"nodes", std::move(nodes)}};
}

ordered_json http_sd_view(const core::State& state, const std::string& wanted) {
  ordered_json groups = ordered_json::array();
  each_node(state, wanted, [&](const auto& service, const auto& spec, const auto& node) {
    const bool serving = is_serving(state, spec.name);
    groups.push_back({{"targets", {to_string(spec.address)}},
                      {"labels",
                       {{"__meta_fettle_service", service.name},
                        {"__meta_fettle_node", spec.name},
                        {"__meta_fettle_zone", spec.zone},
                        {"__meta_fettle_role", to_string(node.role)},
                        {"__meta_fettle_verdict", to_string(node.verdict)},
                        {"__meta_fettle_serving", serving ? "true" : "false"}}}});
  });
  return groups;
}

bool is_discovery(std::string_view path) {
  return path == kDiscovery || path.starts_with(std::string(kDiscovery) + "/");
}

Result<ordered_json> discovered(const core::State& state, const Question& question) {
  const std::string service =
      question.path == kDiscovery ? "" : question.path.substr(kDiscovery.size() + 1);
  const auto format = question.query.find("format");
  const bool prometheus = format != question.query.end();
  if (prometheus && format->second != "http_sd") return fail(Code::Invalid, "format is http_sd");
  if (!service.empty() && core::find_service(state.spec, service) == nullptr) {
    return fail(Code::NotFound, "no service named " + service);
  }
  return prometheus ? http_sd_view(state, service) : discovery_view(state, service);
}

}  // namespace fettle::api
