#include "group/fallback.h"

#include <algorithm>

#include "core/health/director_hosts.h"
#include "core/model/spec/gateway_watch.h"
#include "core/paging/outbox.h"
#include "core/repair/next/gateway_watches.h"
#include "core/state/maintained_hosts.h"

namespace fettle::group {
namespace {

/// The route's receiver comes first.
std::vector<core::ReceiverSpec> receivers_in_order(const core::Spec& spec) {
  std::vector<std::string> names = core::receivers_of_pages(spec);
  const auto first = std::ranges::find(names, spec.route.receiver);
  if (first == names.end()) return {};
  std::ranges::rotate(names, first);
  std::vector<core::ReceiverSpec> receivers;
  receivers.reserve(names.size());
  for (const std::string& name : names) {
    receivers.push_back(*std::ranges::find(spec.receivers, name, &core::ReceiverSpec::name));
  }
  return receivers;
}

bool has_one_voter(const core::State& state) {
  return std::ranges::count_if(state.members, [](const auto& member) {
           return member.second.role == core::MemberRole::Voter;
         }) == 1;
}

}  // namespace

wire::Fallback fallback_of(const core::State& state, const std::string& agent) {
  wire::Fallback fallback{.leaderless_until = core::leaderless_until(state)};
  bool has_gateway = false;
  for (const core::ServiceSpec& service : state.spec.services) {
    if (service.traffic.kind != core::kGatewayKind || !core::has_director(state, service, agent))
      continue;
    has_gateway = true;
    for (const core::NodeSpec& node : service.nodes) {
      if (core::may_serve_while_out(state.nodes.at(node.name))) fallback.spare.insert(node.name);
    }
  }
  if (has_gateway && has_one_voter(state)) fallback.receivers = receivers_in_order(state.spec);
  return fallback;
}

}  // namespace fettle::group
