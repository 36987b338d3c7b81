// ProbeRecord: how the health path and the canary of one node have lately fared with this host's
// probes. Pure; it has no clock.
#pragma once

#include <set>
#include <string>

#include "core/model/sample.h"

namespace fettle::core {

/// A time of zero means never.
struct ProbeRecord {
  /// The health path of the present process. It fails with a timeout or with status 503.
  struct HealthPath {
    Time fails_since = kNever;
    Time recovered_at;
    bool is_silent = false;  // it fails with a timeout
    std::string probe;       // that has failed last
  };

  /// A sample of a health path or a port, as the probe's own rules see it.
  void take_health(const Question& question, const Sample& sample, Outcome seen);
  /// The same, as Judgement::counted. `has_requests`: users' requests run at the node.
  void count_health(const Sample& sample, Outcome counted, bool has_requests);

  HealthPath health;
  Time health_timed_out_at;
  std::set<std::string> quick_beside_work;  // probes that respond at once while requests run
  std::set<std::string> blocked;            // of those: they time out now
  std::set<std::string> failing;            // probes whose newest sample did not pass

  Time stall_found_at;  // a probe last found that the counters stand with work
  Time canary_passed_at;
  bool has_canary = false;        // one has ended, in whichever way
  bool canary_fails = false;      // it has passed before
  bool canary_timed_out = false;  // the newest one
  bool is_broken = false;  // its port was closed or its canary failed, and it is not back yet
};

}  // namespace fettle::core
