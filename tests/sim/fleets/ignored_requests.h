// IgnoredRequests: checks what becomes of requests that a node has taken and will never begin. The
// restart for a dead model is a matter of RepairTimes.
#pragma once

#include <optional>
#include <set>

#include "core/state/state.h"
#include "tests/sim/fleets/node.h"

namespace fettle::sim::fleets {

class IgnoredRequests {
 public:
  IgnoredRequests(Play& play, const Nodes& nodes) : play_(play), nodes_(nodes) {}

  void delivered(const core::Alert& alert);
  /// Call it once a second.
  void check();
  /// Returns false if the request may stay open, because it was dropped and may not be sent again,
  /// or because neither the counters nor the host can show that nothing works on it.
  [[nodiscard]] bool must_end(const Request& request) const;

 private:
  void check_dropped(const Node& node, Instant since);
  void check_dead_model();

  Play& play_;
  const Nodes& nodes_;
  std::set<std::optional<IncidentId>> alerts_;  // that are open
  std::optional<Instant> shown_at_;             // when the node first showed the loss
  std::optional<Instant> untold_since_;  // a dead model has had waiting requests, and no alert
};

}  // namespace fettle::sim::fleets
