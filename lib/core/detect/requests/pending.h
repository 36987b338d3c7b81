// PendingRequests: would a restart of a sick node cut a user's request at this load balancer? It
// makes ServerView::pending from the node's record, and remembers only when requests ran. Pure; it
// has no clock.
//
// A node that was slow or silent may only have been busy, so it is not enough that its last request
// has ended. One of this host's own probes must have begun after that, and have failed in the same
// way. If that request got no response, the node first has kDropsWorkWithin to drop it. A host that
// does not probe the node waits kOthersAskWithin instead.
//
// It also times the limits `silence` and `no_client`, for a node whose own host has no deadline.
// Requests that do not move prove a hang after `hang_after` while a client still waits for them,
// and after DirectorWatch::given_up_after if their clients give up and the node had that time.
//
// Where the load balancer cannot count requests, they may always run at a node in traffic. Out of
// traffic they have ended once the engine's gauges show none. Without gauges a drain ends after
// `drain_timeout`, which is no proof of a hang.
#pragma once

#include <optional>

#include "core/detect/record/work_record.h"
#include "core/detect/requests/finding.h"
#include "core/model/server_view.h"

namespace fettle::core {

class PendingRequests {
 public:
  /// By then a canary has passed at a node that was only busy.
  static constexpr Duration kOthersAskWithin = std::chrono::minutes(2);
  /// An engine notices only between two steps that a client has left, and a CPU's step is long.
  static constexpr Duration kDropsWorkWithin = std::chrono::seconds(20);
  /// For so long after a poll that missed requests, nothing is known of those that do not move.
  static constexpr Duration kUnseenFor = std::chrono::seconds(10);
  /// A request that was sent just before the node left may take so long to reach the gauges.
  static constexpr Duration kReachesGauges = std::chrono::seconds(1);
  static constexpr Duration kGaugesLastFor = std::chrono::minutes(1);
  /// A step that waits for a drain fails at `drain_timeout`, so the drain ends this much earlier.
  static constexpr Duration kBeforeTimeout = std::chrono::seconds(2);

  struct Poll {
    Time at;
    bool runs = false;           // the load balancer has a request there
    bool uncounted = false;      // it cannot rule out others
    Time served_at;              // Progress::Newest::served
    Time stands_since = kNever;  // its requests have stood still since then
    Duration given_up_after{0};  // DirectorWatch's, if clients give up; else zero
    BalancerSetting setting;
    bool has_peers = false;    // in traffic
    Duration without_work{0};  // SilenceFinding::in_all
  };

  /// The fault for which the group wants to know (DirectorWatch::unfit). Nothing: it does not.
  void judged(std::optional<Outcome> cause, Time at);
  /// The node has a new process, which no earlier silence speaks against.
  void restarted(Time at) { ran_ = awaited_ = cause_since_ = at; }
  void left_between_polls(Time at) { ran_ = at; }
  /// Sets `pending` and `idle`, by `view.admin`.
  void describe(const WorkRecord& record, const Poll& poll, ServerView& view);

 private:
  struct Drain {
    Time since;
    Time busy_until;     // the gauges have shown requests, and speak until then
    bool empty = false;  // it stays so, since a later canary shows in the gauges too
  };

  void follow_drain(const CounterRecord& counters, ServerAdmin admin, Time at);
  [[nodiscard]] bool is_confirmed(const ProbeRecord& probes, const Poll& poll) const;
  [[nodiscard]] Pending pending(const ProbeRecord& probes, const Poll& poll, bool may_run) const;

  std::optional<Outcome> cause_;
  Time cause_since_;
  std::optional<Time> ran_;     // the newest poll that found a request
  Time awaited_;                // the same, if that request was worth waiting for
  std::optional<Drain> drain_;  // it is out of traffic
  bool hung_ = false;           // by the previous poll
};

}  // namespace fettle::core
