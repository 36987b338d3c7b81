#include "api/views/summary.h"

#include <array>
#include <nlohmann/json.hpp>
#include <utility>

#include "core/paging/situation/narrator.h"
#include "spec/advised_commands.h"

namespace fettle::api {
namespace {

nlohmann::ordered_json summary_document(const core::State& state, const std::string& name,
                                        const core::Narration& said, const core::UserEffect& effect,
                                        const std::string& node) {
  constexpr std::array kUrgencies{"healthy", "paused", "unknown", "starting", "impaired", "down"};
  const auto text = [&](const std::string& one) {
    return spec::with_engine_names(state.spec, one);
  };
  return {{"condition", kUrgencies.at(std::to_underlying(said.urgency))},
          {"headline", name + " " + said.is},
          {"users", narrate(effect)},
          {"cause", text(said.cause)},
          {"next", text(said.next)},
          {"to_do", text(said.to_do)},
          {"node", node}};
}

}  // namespace

nlohmann::ordered_json service_summary_view(const core::State& state,
                                            const core::ServiceSpec& service) {
  const core::ServiceSituation all = core::situation_of_service(state, service);
  return summary_document(state, service.name, narrate(state, all), all.effect,
                          all.replicas ? all.replicas->node : "");
}

nlohmann::ordered_json node_summary_view(const core::State& state, const std::string& name) {
  const core::ServiceSpec& service = *core::find_service(state.spec, state.nodes.at(name).service);
  if (service.nodes.size() == 1) return service_summary_view(state, service);
  return summary_document(state, name + " of " + service.name,
                          narrate(state, core::situation_of_node(state, name)),
                          core::situation_of_service(state, service).effect, name);
}

}  // namespace fettle::api
