#include "api/views/rollout_views.h"

#include <algorithm>

#include "api/views/or_null.h"
#include "core/planned/rollouts.h"
#include "core/planned/strategies.h"
#include "core/state/planned_facts.h"

namespace fettle::api {

using nlohmann::ordered_json;

namespace {

ordered_json ready_view(const core::RolloutSpec& spec) {
  return {{"name", spec.name},
          {"service", spec.service},
          {"strategy", to_string(spec.strategy)},
          {"state", "ready"}};
}

ordered_json rollout_view(const core::State& state, const core::Rollout& rollout) {
  ordered_json view = ready_view(rollout.spec);
  view["state"] = to_string(rollout.state);
  view["now"] = core::stand_of(state, rollout);
  view["waits_for_person"] = !rollout.paused.empty();
  view["reason"] = rollout.reason;
  view["changed"] = core::changed_nodes(rollout);
  std::vector<std::string> left = core::old_nodes(state, rollout);
  std::erase_if(left, [&](const std::string& node) {  // one that is being changed is no old one
    const auto& fresh = rollout.fresh;
    return std::ranges::find(fresh, node, &core::ChangedNode::name) != fresh.end();
  });
  view["left"] = std::move(left);
  view["by"] = rollout.by;
  view["runs"] = ordered_json::array();
  for (const RunId run : rollout.runs) view["runs"].push_back(run.value);
  view["started_at"] = core::to_string(rollout.started_at);
  view["finished_at"] = or_null(rollout.finished_at);
  return view;
}

}  // namespace

ordered_json rollouts_view(const core::State& state) {
  ordered_json views = ordered_json::array();
  for (const core::RolloutSpec& spec : state.spec.rollouts) {
    const auto newest = state.rollouts.find(spec.service);
    const bool its = newest != state.rollouts.end() && newest->second.spec.name == spec.name;
    if (!its) views.push_back(ready_view(spec));
  }
  for (const auto& [service, rollout] : state.rollouts) {
    views.push_back(rollout_view(state, rollout));
  }
  return views;
}

ordered_json open_rollouts_view(const core::State& state) {
  ordered_json views = ordered_json::array();
  for (const auto& [service, rollout] : state.rollouts) {
    if (!is_over(rollout.state)) views.push_back(rollout_view(state, rollout));
  }
  return views;
}

}  // namespace fettle::api
