// PendingRequests: would a restart of a sick node cut a user's request at this load balancer? It
// makes ServerView::pending from the node's record, and enters there when requests ran. Whether
// those hang is for the assessment to say. Pure; it has no clock.
//
// A node that was slow or silent may only have been busy, so it is not enough that its last request
// has ended. One of this host's own probes must have begun after that, and have failed in the same
// way. If that request got no response, the node first has kDropsWorkWithin to drop it. A host that
// does not probe the node waits kOthersAskWithin instead.
//
// Where the load balancer cannot count requests, they may always run at a node in traffic. Out of
// traffic they have ended once the engine's gauges show none. Without gauges a drain ends after
// `drain_timeout`, which is no proof of a hang.
#pragma once

#include <optional>

#include "core/detect/record/work_record.h"
#include "core/model/server_view.h"

namespace fettle::core {

class PendingRequests {
 public:
  /// By then a canary has passed at a node that was only busy.
  static constexpr Duration kOthersAskWithin = std::chrono::minutes(2);
  /// For so long after a poll that missed requests, nothing is known of those that do not move.
  static constexpr Duration kUnseenFor = std::chrono::seconds(10);
  /// A request that was sent just before the node left may take so long to reach the gauges.
  static constexpr Duration kReachesGauges = std::chrono::seconds(1);
  static constexpr Duration kGaugesLastFor = std::chrono::minutes(1);
  /// A step that waits for a drain fails at `drain_timeout`, so the drain ends this much earlier.
  static constexpr Duration kBeforeTimeout = std::chrono::seconds(2);

  struct Poll {
    Time at;
    bool runs = false;       // the load balancer has a request there
    bool uncounted = false;  // it cannot rule out others
    bool has_peers = false;  // in traffic
    Duration drain_timeout{0};
  };

  /// `record` outlives it.
  explicit PendingRequests(WorkRecord& record) : record_(&record) {}

  /// The fault for which the group wants to know (DirectorWatch::unfit). Nothing: it does not.
  void judged(std::optional<Outcome> cause, Time at);
  /// The node has a new process, which no earlier silence speaks against.
  void restarted(Time at);
  void left_between_polls(Time at) { pauses().ran_at = at; }
  /// Sets `pending` and `idle`, by `view.admin`.
  void describe(const Poll& poll, ServerView& view);

 private:
  struct Drain {
    Time since;
    Time busy_until;     // the gauges have shown requests, and speak until then
    bool empty = false;  // it stays so, since a later canary shows in the gauges too
  };

  void follow_drain(const CounterRecord& counters, ServerAdmin admin, Time at);
  [[nodiscard]] bool is_confirmed(Time at) const;
  [[nodiscard]] Pending pending(const Poll& poll, bool may_run) const;
  [[nodiscard]] RequestPauses& pauses() const { return record_->balancer.pauses; }

  WorkRecord* record_;
  std::optional<Outcome> cause_;
  std::optional<Drain> drain_;  // it is out of traffic
  bool hung_ = false;           // by the previous poll
};

}  // namespace fettle::core
