#include "api/routes/rollout_routes.h"

#include <algorithm>

#include "api/views/or_null.h"
#include "core/planned/new_version.h"
#include "core/planned/rollouts.h"
#include "core/planned/strategies.h"

namespace fettle::api {

using nlohmann::json;
using nlohmann::ordered_json;

namespace {

constexpr std::string_view kRollouts = "/v1/rollouts/";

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

Result<core::RolloutOrder> order_from(std::string_view verb) {
  for (int i = 0; i <= static_cast<int>(enum_last(core::RolloutOrder{})); ++i) {
    const auto order = static_cast<core::RolloutOrder>(i);
    if (to_string(order) == verb) return order;
  }
  return fail(Code::NotFound, "no such path");
}

/// `/v1/rollouts/NAME/start`
Result<core::Command> rollout_order_of(const Request& request) {
  const std::string rest = request.path.substr(kRollouts.size());
  const std::size_t slash = rest.find('/');
  if (slash == std::string::npos) return fail(Code::NotFound, "no such path");
  FETTLE_TRY(const core::RolloutOrder order, order_from(rest.substr(slash + 1)));
  FETTLE_TRY(const json body, body_of(request, {"reason", "force"}));
  FETTLE_TRY(std::string reason, text_in(body, "reason"));
  FETTLE_TRY(const bool force, flag_in(body, "force"));
  return core::command::SteerRollout{rest.substr(0, slash), order, force, request.visitor.name,
                                     std::move(reason)};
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

bool is_rollout(std::string_view path) { return path.starts_with(kRollouts); }

void post_rollout(const Request& request, Backend& backend, Done done) {
  write_or_refuse(request, backend, rollout_order_of(request), std::move(done), message_view);
}

}  // namespace fettle::api
