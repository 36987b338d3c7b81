// Forecasts: reads in each alert what Fettle will do next, as an operator would, and checks that
// against what then happens to the nodes. A later message of the same alert replaces a forecast.
#pragma once

#include <set>

#include "core/state/state.h"
#include "tests/sim/fleets/node.h"
#include "tests/sim/fleets/play.h"

namespace fettle::sim::fleets {

class Forecasts {
 public:
  Forecasts(Play& play, const Nodes& nodes) : play_(play), nodes_(nodes) {}

  void delivered(const core::Alert& alert);
  void restarts(const std::string& node);
  /// Once a second.
  void check(const core::State& state);

 private:
  struct Forecast {
    std::string text;
    std::string node;     // empty: any
    bool denies = false;  // that a restart will come
    core::Time broken_at = core::kNever;
  };

  Play& play_;
  const Nodes& nodes_;
  std::map<std::optional<IncidentId>, Forecast> forecasts_;  // by alert
  std::set<std::string> being_restarted_;                    // at the last check()
};

}  // namespace fettle::sim::fleets
