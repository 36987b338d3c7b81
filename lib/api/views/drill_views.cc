#include "api/views/drill_views.h"

#include "api/views/or_null.h"
#include "core/state/planned_facts.h"

namespace fettle::api {

using nlohmann::ordered_json;

namespace {

ordered_json report_view(const core::Drill& drill) {
  const core::DrillScore& score = drill.score;
  ordered_json view{{"drill", drill.spec.name},
                    {"service", drill.spec.service},
                    {"node", drill.node},
                    {"fault", to_string(drill.spec.fault)},
                    {"state", to_string(drill.state)},
                    {"reason", drill.reason},
                    {"missed", drill.missed},
                    {"found", score.found},
                    {"detected_ms", or_null(score.detected_ms)},
                    {"out_ms", or_null(score.out_ms)},
                    {"healed_ms", or_null(score.healed_ms)},
                    {"requests_lost", score.requests_lost},
                    {"pages", score.pages},
                    {"wronged", score.wronged}};
  view["incident"] = drill.incident ? ordered_json(drill.incident->value) : ordered_json();
  view["by"] = drill.by;
  view["started_at"] = core::to_string(drill.started_at);
  view["finished_at"] = or_null(drill.finished_at);
  return view;
}

}  // namespace

ordered_json drills_view(const core::State& state) {
  ordered_json views = ordered_json::array();
  for (const core::DrillSpec& spec : state.spec.drills) {
    ordered_json view{{"name", spec.name},
                      {"service", spec.service},
                      {"fault", to_string(spec.fault)},
                      {"schedule", spec.schedule},
                      {"location", spec.location},
                      {"refused", ""},
                      {"reports", ordered_json::array()}};
    const auto book = state.drills.find(spec.name);
    if (book != state.drills.end()) {
      view["refused"] = book->second.refused;
      for (const core::Drill& drill : book->second.of) {
        view["reports"].push_back(report_view(drill));
      }
    }
    views.push_back(std::move(view));
  }
  return views;
}

ordered_json open_drills_view(const core::State& state) {
  const core::Drill* open = core::open_drill(state);
  return open == nullptr ? ordered_json::array() : ordered_json::array({report_view(*open)});
}

ordered_json doubts_view(const core::State& state) {
  ordered_json views = ordered_json::array();
  for (const auto& [playbook, doubt] : state.doubts) {
    views.push_back({{"playbook", playbook},
                     {"drill", doubt.drill},
                     {"reason", doubt.reason},
                     {"asks", doubt.asks},
                     {"since", core::to_string(doubt.since)}});
  }
  return views;
}

}  // namespace fettle::api
