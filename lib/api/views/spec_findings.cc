#include "api/views/spec_findings.h"

#include <algorithm>
#include <set>

#include "base/text.h"
#include "core/health/director_hosts.h"
#include "core/model/spec/gateway_watch.h"
#include "core/model/spec/versioned_keys.h"
#include "core/repair/parts.h"
#include "io/net/whereabouts.h"

namespace fettle::api {
namespace {

std::vector<std::string> hosts_not_joined(const core::State& state,
                                          const core::ServiceSpec& service) {
  std::set<std::string> hosts(service.traffic.hosts.begin(), service.traffic.hosts.end());
  for (const core::NodeSpec& node : service.nodes) {
    for (const core::PartSpec& part : core::parts_of(node)) hosts.insert(part.host);
  }
  std::erase_if(hosts,
                [&](const auto& host) { return host.empty() || state.members.contains(host); });
  return {hosts.begin(), hosts.end()};
}

/// Only those with a numeric address: a view must not wait for a name server.
std::vector<std::string> nodes_at_gateway(const core::State& state,
                                          const core::ServiceSpec& service,
                                          const std::string& self) {
  const auto listen = core::parse_address(service.traffic.place);
  if (service.traffic.kind != core::kGatewayKind || !listen) return {};
  const bool everywhere_here =
      listen->host == "0.0.0.0" && core::has_director(state, service, self);
  std::vector<std::string> nodes;
  for (const core::NodeSpec& node : service.nodes) {
    const core::Address& at = node.address;
    if (at.port != listen->port) continue;
    if (at == *listen || (everywhere_here && !at.host.contains(':') && io::is_here(at.host))) {
      nodes.push_back(node.name);
    }
  }
  return nodes;
}

}  // namespace

bool has_traffic_host(const core::State& state, const core::ServiceSpec& service) {
  const auto is_member = [&](const std::string& host) { return state.members.contains(host); };
  return service.traffic.hosts.empty() || std::ranges::any_of(service.traffic.hosts, is_member);
}

std::vector<SpecFinding> spec_findings(const core::State& state, const core::ServiceSpec& service,
                                       const std::string& self) {
  std::vector<SpecFinding> findings;
  if (!has_traffic_host(state, service)) {
    findings.push_back({true, "nobody steers " + service.traffic.title + ": no member is named " +
                                  few(service.traffic.hosts) + ". See `fettle members`"});
  } else if (const auto hosts = hosts_not_joined(state, service); !hosts.empty()) {
    findings.push_back({false, "no member is named " + few(hosts) +
                                   ", so nothing is restarted or steered there until it joins"});
  }
  if (const auto nodes = nodes_at_gateway(state, service, self); !nodes.empty()) {
    findings.push_back({true, "the gateway itself listens at the address of " + few(nodes) +
                                  ". Give `listen` another port than the inference servers"});
  }
  std::vector<std::string> bare;
  for (const core::NodeSpec& node : service.nodes) {
    if (node.unit.empty() && service.builtin == core::BuiltIn::Restart) bare.push_back(node.name);
  }
  if (!bare.empty()) {
    findings.push_back({false, "Fettle cannot restart " + few(bare) +
                                   ". Give each a `host` and a `unit`, `container` or "
                                   "`restart_command`, or set `builtin: isolate`"});
  }
  for (std::string& warning : core::old_default_warnings(service)) {
    findings.push_back({false, std::move(warning)});
  }
  return findings;
}

}  // namespace fettle::api
