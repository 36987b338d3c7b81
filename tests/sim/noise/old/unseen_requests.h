// UnseenRequests: may requests still run at a node whose load balancer cannot count them? In
// traffic they always may. Out of traffic they have ended once the engine's own gauges show none,
// or without gauges after `drain_timeout`. Only this host's own probes supply the gauges. Pure; it
// has no clock.
#pragma once

#include <cstdint>
#include <map>
#include <string>

#include "core/model/sample.h"

namespace fettle::core::old {

class UnseenRequests {
 public:
  /// A request that was sent just before the node left may take so long to reach the gauges.
  static constexpr Duration kReachesGauges = std::chrono::seconds(1);
  static constexpr Duration kGaugesLastFor = std::chrono::minutes(1);
  /// A step that waits for a drain fails at `drain_timeout`, so the drain ends this much earlier.
  static constexpr Duration kBeforeTimeout = std::chrono::seconds(2);

  enum class Runs : std::uint8_t {
    None,
    Maybe,
    Overdue  // they may run, but a drain has waited long enough. That is no proof of a hang
  };

  void watch(const DirectorWatch& watch);
  void probed(const Sample& sample);
  /// Takes one node of a poll that ended at `now`. `uncounted`: the load balancer cannot rule out
  /// requests there.
  Runs take(const std::string& node, bool uncounted, ServerAdmin admin, Time now);

 private:
  struct Out {
    Time since;
    Time busy_until;       // the gauges have shown requests, and speak until then
    bool drained = false;  // it stays so, since a later canary shows in the gauges too
  };

  std::map<std::string, Out> out_;  // by node
  Duration timeout_{0};
};

}  // namespace fettle::core::old
