// Forecasts: reads in each alert and its title what Fettle will do next, as an operator would, and
// checks that against what then happens to the nodes. A later message of the same alert replaces a
// forecast. It reads nothing of Fettle's state.
#pragma once

#include <map>

#include "core/state/state.h"
#include "tests/sim/fleets/node.h"
#include "tests/sim/fleets/play.h"

namespace fettle::sim::fleets {

class Forecasts {
 public:
  Forecasts(Play& play, const Nodes& nodes) : play_(play), nodes_(nodes) {}

  void delivered(const core::Alert& alert, const std::string& title);
  /// The node's host works on an order to restart it. Its supervisor may have been quicker.
  void repairs(const std::string& node);
  void restarts(const std::string& node);
  /// Once a second.
  void check();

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
  std::map<std::string, core::Time> repaired_at_;            // by node
};

}  // namespace fettle::sim::fleets
