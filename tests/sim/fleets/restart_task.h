// RestartTask: one task `unit.restart`. core::UnitWork decides, as in actions/order_unit.cc, and a
// simulated node stands in for systemd.
#pragma once

#include <optional>
#include <string>

#include "core/act/unit_work.h"
#include "tests/sim/fleets/promises.h"

namespace fettle::sim::fleets {

class RestartTask {
 public:
  /// Shorter than any start, so that none passes unseen.
  static constexpr Instant kPollEvery = milliseconds(400);

  /// The same for a part, whose repair is many tasks in a row.
  static constexpr Instant kPartPollEvery = milliseconds(50);

  /// `node`: whose unit the task is for. It may be a worker.
  RestartTask(Play& play, Node& node, Promises& promises, const core::Task& task);

  /// Reads the unit's state and acts on it. Returns the result once the task has ended.
  std::optional<core::TaskResult> poll();

 private:
  Play& play_;
  Node& node_;
  Promises& promises_;
  std::string name_;  // of the whole node
  std::string reason_;
  core::Time deadline_;
  core::UnitOrder order_;
  core::UnitWork work_;
};

}  // namespace fettle::sim::fleets
