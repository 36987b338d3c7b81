// RequestPauses: how long the requests of this host's load balancer have paused at one node, and
// what is usual there. assess_requests() judges these facts.
#pragma once

#include <optional>

#include "core/model/hang_limits.h"
#include "core/model/time.h"

namespace fettle::core {

struct RequestPauses {
  /// What SilenceTest has measured. Its lengths are in seconds.
  struct Measured {
    Time at;
    double pause = 0;          // the present one, in any sign of work
    double longest = 0;        // of the recent ones
    double step = 0;           // twice the usual pause of streams
    bool knows_sizes = false;  // of all prompts; else the engine may always be reading a chunk
    bool has_canary = false;   // one will give the engine work
  };

  /// Nothing: no poll has measured them since the node last got another chance.
  std::optional<Measured> measured;
  /// The seconds since the last work in which a request or a canary waited, also before that.
  double in_all = 0;
  Time counters_due = kNever;  // the next reading of the counters has waited since then
  Time unloaded_at;            // its canary last found no model loaded

  // JudgedNode writes these.
  Time stands_since = kNever;   // its requests were found to stand still, with no progress since
  bool is_singled_out = false;  // it has peers to compare with, or its breaker is open
  Duration given_up_after{0};   // DirectorWatch's, while clients give up; else zero
  Time missed_at;               // a poll last failed to show all requests
  /// The service's, or else the load balancer's own timeout for a response.
  Duration hang_after = kHangAfter;

  // PendingRequests writes these.
  Time polled_at;
  Time doubted_since = kNever;  // the cluster has taken the node for slow or silent since then
  std::optional<Time> ran_at;   // the newest poll that found a request
  Time awaited_at;              // the same, if that request was worth waiting for
};

}  // namespace fettle::core
