// ProbeRecord: how one node has lately fared with this host's probes. Pure; it has no clock.
#pragma once

#include <map>
#include <optional>
#include <set>
#include <string>

#include "core/model/sample.h"

namespace fettle::core {

/// The failures in a row of one probe, or the bad verdicts in a row of the cluster.
struct FailureStreak {
  /// Adds one that began at `start` and ended at `end`.
  void add(Outcome failure, Time start, Time end);

  From from = From::Each;  // of the probe
  bool canary = false;
  Outcome outcome = Outcome::Pass;  // of the newest one
  Time began, ended;                // the same
  Time since = kNever;              // the end of the first one
  Time alike_since = kNever;        // the same of those with `outcome`; all deaths are alike
};

/// A time of zero means never.
struct ProbeRecord {
  /// A probe that has had no result for so long is not sent from here any more.
  static constexpr Duration kGoneAfter = std::chrono::minutes(5);

  /// The health path of the present process. It fails with a timeout or with status 503.
  struct HealthPath {
    Time fails_since = kNever;
    Time recovered_at;
    bool is_silent = false;  // it fails with a timeout
    std::string probe;       // that has failed last
  };

  /// Any sample of this host. `counted`: Judgement::counted.
  void count(const Sample& sample, Outcome counted);
  /// A sample of a health path or a port, as the probe's own rules see it.
  void take_health(const Question& question, const Sample& sample, Outcome seen);
  /// The same, as Judgement::counted. `has_requests`: users' requests run at the node.
  void count_health(const Sample& sample, Outcome counted, bool has_requests);

  /// The newest sample of a health path or a port did not pass.
  [[nodiscard]] bool health_fails() const;
  /// When the newest probe of the node itself began that still fails with `outcome`. Returns
  /// nullopt if none does.
  [[nodiscard]] std::optional<Time> failed_at(Outcome outcome) const;
  /// Since when the probe of the counters has found a stall; kNever: it does not.
  [[nodiscard]] Time stall_since() const;

  std::map<std::string, FailureStreak> failing;  // by probe, without what the node's host reports
  Time probed_at;                                // the end of the newest probe of the node itself
  Time responded_again_at;                       // a probe passed after it had timed out
  HealthPath health;
  Time health_timed_out_at;
  std::set<std::string> quick_beside_work;  // probes that respond at once while requests run
  std::set<std::string> blocked;            // of those: they time out now

  Time canary_passed_at;
  bool has_canary = false;        // one has ended, in whichever way
  bool canary_fails = false;      // it has passed before
  bool canary_timed_out = false;  // the newest one
  bool is_broken = false;  // its port was closed or its canary failed, and it is not back yet
};

}  // namespace fettle::core
