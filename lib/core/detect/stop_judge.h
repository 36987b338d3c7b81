// StopJudge: who ended or started the process of one unit or container, by what its runtime says.
// Pure; it has no clock. It cannot tell Fettle's own orders from an operator's, and does not know
// when the node is healthy: the engine decides both (health/planned_stops.h).
#pragma once

#include <cstdint>
#include <string>

#include "core/model/host_report.h"
#include "core/model/time.h"

namespace fettle::core {

/// A unit or container, in the same words for each runtime.
struct RunFacts {
  enum class Is : std::uint8_t {
    Unknown,  // it does not exist, or does not run for no known reason
    Queued,   // its runtime is about to start it
    Running,
    Paused,
    Stopped,      // on an order, which may still be under way
    JustEnded,    // the sign of an order may still come
    Ended,        // without an order
    StartFailed,  // its runtime could not start it
  };
  Is is = Is::Unknown;
  std::string name;            // the unit, or the container's ID
  std::string start;           // differs for each start under that name
  Duration age{0};             // of that start, while it runs
  std::uint64_t restarts = 0;  // by its restart policy
  bool after_order = true;     // false: it is known that no order ended the start before
};

class StopJudge {
 public:
  /// `start_period`: of the node's service. Until the runtime responds the host may be booting.
  StopJudge(Time now, Duration start_period);

  void heard(Time now, const RunFacts& facts);
  /// The runtime does not respond.
  void lost_runtime(Time now);
  /// What looked like an order was the runtime's own shutdown, so it should start again.
  void ended_with_runtime(Time now) { set(StopSign::RuntimeAway, now + kPlannedGrace); }

  [[nodiscard]] StopSign sign(Time now) const;

 private:
  void runs(Time now, const RunFacts& facts);
  void set(StopSign sign, Time until = kNever);

  Duration starts_within_;
  StopSign sign_ = StopSign::Awaited;
  Time until_;
  Time away_since_ = kNever;
  Time renewed_until_;
  bool heard_ = false;
  // Of the newest start that was seen.
  std::string name_;
  std::string start_;
  std::uint64_t restarts_ = 0;
};

}  // namespace fettle::core
