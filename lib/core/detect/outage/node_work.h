// NodeWork: whether one node works, as far as OutageJudge needs to know. Pure.
//
// A node stands still once it has had work and given no sign of life for kStandsAfter. These are
// signs of life: its counters move, a response completes or grows by more than keep-alive comments,
// a canary passes. What waits at such a node counts as failed if it is stalled, by its counters,
// its health path or the gateway's requests, or silent for `hang_after`. Else the node may write
// one long response, so what is given up there counts only once the requests that were there first
// have gone too.
#pragma once

#include <algorithm>
#include <optional>
#include <set>
#include <string>

#include "core/detect/director_look.h"
#include "core/detect/engine_counters.h"
#include "core/detect/outage/recent_count.h"
#include "core/detect/requests/usual.h"

namespace fettle::core {

struct NodeWork {
  static constexpr Duration kStandsAfter = std::chrono::seconds(45);

  // At the load balancer.
  bool gets_traffic = true;
  bool counted = false;  // `running` has all its requests
  std::int64_t running = 0;
  std::int64_t waiting = 0;     // of these, for the engine and not for their client
  std::optional<bool> stalled;  // at the gateway
  bool prepares = false;        // by its host: it compiles or loads, and so writes no response
  std::optional<ServerCounts> counts;
  Time used_at;         // by a user, or else first polled
  RecentCount headers;  // responses that began well, where no log says how they ended
  Longest usual_wait;   // for the first bytes of a response
  Time grew_at;         // any response, however little
  Time bypassed_until;  // users reach it without the load balancer
  // By its host.
  Time rests_until;           // its processes are idle or stopped, or past their limit
  bool queue_stalls = false;  // kQueueStalls; it lasts until a process serves again
  // The engine's counters.
  std::optional<Time> read_at;
  EngineCounters counters;
  // The health path and the port, by probe.
  std::set<std::string> respond_beside_work;
  std::set<std::string> blocked;  // of those
  // The canary.
  bool canary_has_passed = false;
  bool canary_fails = false;
  RecentCount failed_canaries;
  bool is_broken = false;  // its port was closed or its canary failed, and it is not back yet
  // Since its last sign of life.
  Time lived_at;
  std::optional<Time> silent_since;  // with work
  RecentCount given_up;
  RecentCount late_canaries;
  std::optional<std::set<std::uint64_t>> first;  // those of its first list that still run

  void has_work(Time at) { silent_since = silent_since.value_or(std::max(at, lived_at)); }
  void lives(Time at);
  /// No request waits there. It has no work, unless some were given up lately.
  void rest_unless_abandoned(Time now);
  [[nodiscard]] bool has_counters(Time now) const;
  [[nodiscard]] bool stands_still(Time now) const;
  [[nodiscard]] bool hangs(Time now, Duration hang_after) const;
  /// Its requests wait in vain, however few they are.
  [[nodiscard]] bool is_hopeless(Time now, Duration hang_after) const;
  void take_health(const Sample& sample, Outcome seen);
  /// A sample of its counters or its processes.
  void take_readings(const Sample& sample);
  /// `ids`: of all its requests that wait for the engine.
  void listed(std::set<std::uint64_t> ids, Duration hang_after, Time now);
};

}  // namespace fettle::core
