#include "api/views/diversion_view.h"

#include <nlohmann/json.hpp>

#include "core/repair/diversions.h"

namespace fettle::api {
namespace {

/// The members that have read back weight 0 from their load balancer.
nlohmann::ordered_json confirmed_by(const core::State& state, const std::string& service,
                                    const std::string& node) {
  nlohmann::ordered_json hosts = nlohmann::ordered_json::array();
  for (const auto& [host, views] : state.directors) {
    const auto view = views.find(service);
    if (view == views.end()) continue;
    const auto server = view->second.servers.find(node);
    if (server != view->second.servers.end() && server->second.diverted) hosts.push_back(host);
  }
  return hosts;
}

}  // namespace

void add_diversion(nlohmann::ordered_json& view, const core::State& state,
                   const std::string& node) {
  view["diverted"] = core::is_diverted(state, node);
  view["diversion"] = nullptr;
  const auto found = state.diversions.find(node);
  if (found == state.diversions.end() || found->second.cause == core::DivertCause::None) return;
  const core::Diversion& one = found->second;
  const auto hold = core::why_not_diverted(state, node);
  view["diversion"] = {
      {"cause", to_string(one.cause)},
      {"reason", in_plain_words(one.cause)},
      {"witness", *one.witnesses.begin()},
      {"since", one.active ? nlohmann::ordered_json(to_string(one.since)) : nullptr},
      {"would_since", one.observed ? nlohmann::ordered_json(to_string(one.since)) : nullptr},
      {"confirmed_by", confirmed_by(state, one.service, node)},
      {"blocked_by", hold ? nlohmann::ordered_json(to_string(*hold)) : nullptr}};
}

}  // namespace fettle::api
