#include "api/views/overview.h"

#include <algorithm>
#include <nlohmann/json.hpp>

#include "api/views/diagnosis_view.h"
#include "api/views/drill_views.h"
#include "api/views/incident_story.h"
#include "api/views/rollout_views.h"
#include "api/views/views.h"
#include "core/health/assignment.h"
#include "core/health/director_hosts.h"
#include "core/health/verdicts.h"
#include "core/paging/situation/cause_text.h"

namespace fettle::api {

using nlohmann::ordered_json;

namespace {

/// By member, its worst opinion among the questions that it is asked. A lost member has no vote.
ordered_json worst_opinions(const core::State& state, const core::NodeState& node) {
  std::map<std::string, core::Verdict> worst;
  for (const std::string& member : node.observers) worst[member] = core::Verdict::Unknown;
  for (const auto& [member, held] : node.opinions) {
    if (state.lost.contains(member)) continue;
    for (const core::ClassOpinion& one : held.classes) {
      if (std::ranges::count(core::lookers_from(node, one.question.from), member) == 0) continue;
      worst[member] = std::max(worst[member], one.grade);
    }
  }
  ordered_json votes = ordered_json::object();
  for (const auto& [member, grade] : worst) votes[member] = to_string(grade);
  return votes;
}

/// `services` is the list of services_view(), which has the order of the spec.
void add_votes(ordered_json& services, const core::State& state) {
  for (std::size_t s = 0; s < services.size(); ++s) {
    const std::vector<core::NodeSpec>& specs = state.spec.services[s].nodes;
    services[s]["traffic_hosts"] = core::director_hosts(state, state.spec.services[s]);
    ordered_json& views = services[s]["nodes"];
    for (std::size_t n = 0; n < specs.size(); ++n) {
      const core::NodeState& node = state.nodes.at(specs[n].name);
      views[n]["zone"] = specs[n].zone;
      views[n]["stale"] = core::is_stale(state, node);
      views[n]["votes"] = worst_opinions(state, node);
    }
  }
}

enum class Urgency : std::uint8_t { Urgent, Open, Ended };

Urgency urgency_of(const core::Incident& incident) {
  if (incident.resolved_at) return Urgency::Ended;
  const bool wide = incident.node.empty() && incident.severity == core::Severity::Critical;
  return wide ? Urgency::Urgent : Urgency::Open;
}

Urgency urgency_of(const core::Run& run) {
  if (core::is_over(run.state)) return Urgency::Ended;
  return run.awaits == core::Awaits::Nothing ? Urgency::Open : Urgency::Urgent;
}

/// By urgency, then newest first, within the bounds.
template <typename ById, typename View>
ordered_json most_urgent(const ById& all, View view) {
  ordered_json list = ordered_json::array();
  for (const Urgency urgency : {Urgency::Urgent, Urgency::Open, Urgency::Ended}) {
    const std::size_t most =
        urgency == Urgency::Ended ? list.size() + kOverviewEndedMax : kOverviewOpenMax;
    for (auto at = all.rbegin(); at != all.rend() && list.size() < most; ++at) {
      if (urgency_of(at->second) == urgency) list.push_back(view(at->second));
    }
  }
  return list;
}

}  // namespace

ordered_json overview_view(const Snapshot& snapshot) {
  const core::State& state = *snapshot.state;
  ordered_json view = status_view(snapshot);
  add_votes(view["services"], state);
  view["member"] = snapshot.group.self;
  view["rollouts"] = rollouts_view(state);
  view["drills"] = drills_view(state);
  view["incidents"] = most_urgent(state.incidents, [&](const core::Incident& incident) {
    ordered_json brief = incident_view(incident);
    brief["cause"] = core::cause_text(state, incident);
    brief["diagnosis"] = diagnosis_view(state, incident);
    brief["part_of"] = part_of_view(state, incident);
    brief.erase("timeline");
    brief["severity"] = to_string(incident.severity);
    return brief;
  });
  view["incidents_kept"] = state.incidents.size();
  view["runs"] = most_urgent(state.runs, [](const core::Run& run) {
    ordered_json brief = run_view(run);
    brief.erase("fence");
    return brief;
  });
  view["runs_kept"] = state.runs.size();
  return view;
}

}  // namespace fettle::api
