// RepairTimes: checks that Fettle restarts each faulty node in time. The limits are those of the
// manual, written out here so that a changed constant in the product cannot move them.
#pragma once

#include <array>
#include <optional>
#include <set>
#include <string>
#include <string_view>

#include "core/engine/engine.h"
#include "tests/sim/fleets/node.h"

namespace fettle::sim::fleets {

class RepairTimes {
 public:
  RepairTimes(Play& play, const Nodes& nodes, const core::Engine& engine)
      : play_(play), nodes_(nodes), engine_(engine) {}

  /// Call it once a second.
  void check();
  /// The node has a fault whose time limit is running.
  [[nodiscard]] bool awaits(const Node& node) const { return limit_of(node).has_value(); }

 private:
  struct Limit {
    std::string_view fault;
    Instant length;
  };
  struct Timer {
    std::string_view fault;
    std::uint64_t life = 0;
    Instant since{0};
  };

  [[nodiscard]] std::optional<Limit> limit_of(const Node& node) const;
  [[nodiscard]] std::optional<Limit> limit_of_parts(const Node& head) const;
  [[nodiscard]] std::optional<Limit> limit_of_stop(const Node& node) const;
  [[nodiscard]] std::optional<Limit> limit_of_dead_model(const Node& node) const;
  [[nodiscard]] Limit limit_of_hang(const Node& node) const;
  [[nodiscard]] Limit limit_of_spin(const Node& node) const;
  [[nodiscard]] Limit limit_of_spinning_start() const;
  [[nodiscard]] std::optional<Limit> limit_of_exit(const Node& node) const;
  [[nodiscard]] std::optional<Limit> limit_of_slowness(const Node& node) const;
  [[nodiscard]] bool several_failed() const;
  [[nodiscard]] bool has_users(const Node& node) const;

  Play& play_;
  const Nodes& nodes_;
  const core::Engine& engine_;
  std::array<Timer, kNodesMax> timers_{};
  std::set<std::string> fallen_;  // the nodes that have been down
  Instant fell_at_{0};            // the last of them
};

}  // namespace fettle::sim::fleets
