#include "core/health/director_hosts.h"

#include <algorithm>

#include "core/model/allow.h"

namespace fettle::core {

std::vector<std::string> director_hosts(const State& state, const ServiceSpec& service) {
  if (service.traffic.kind.empty()) return {};
  if (!service.traffic.hosts.empty()) return service.traffic.hosts;
  std::vector<std::string> hosts;
  for (const auto& [name, facts] : state.members) {
    const bool may = facts.role == MemberRole::Voter;
    if (may && allows(facts.allow, service.traffic.allow, service.traffic.place))
      hosts.push_back(name);
  }
  return hosts;
}

bool has_director(const State& state, const ServiceSpec& service, const std::string& host) {
  const auto hosts = director_hosts(state, service);
  return std::ranges::find(hosts, host) != hosts.end();
}

bool writes_list(const State& state, const ServiceSpec& service) {
  return state.level >= kGateQuietChanges && service.traffic.kind == kGatewayKind;
}

}  // namespace fettle::core
