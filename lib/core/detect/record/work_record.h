// WorkRecord: all that this host knows of one node's work. Every judge reads it, and keeps no copy.
// A value that is no longer reported becomes unknown. Pure; it has no clock.
//
//   part        holds                                             written by
//   counters    the engine's counters, and when they last moved   Signals
//   probes      how it fares with this host's probes              Signals, ServiceRecord
//   conditions  the load and the host, beside recent canaries     Signals
//   processes   what its processes do, and the work that waits    ActivityRecorder
//   activity    a summary of that, for the judges of requests     ActivityRecorder
//   balancer    the requests of this host's load balancer         JudgedNode, ServiceRecord
//   elsewhere   the requests of other hosts' load balancers       Signals, from the watch
//   parts       what its workers on other hosts do                ActivityRecorder
//   ledger      its canaries, and the requests given up there     ServiceRecord
//   assessment  whether it makes progress, by all of the above    each of them, by assess()
//
// A request is entered only at the host of the load balancer that took it, so it counts once.
#pragma once

#include <optional>

#include "core/detect/record/counter_record.h"
#include "core/detect/record/node_conditions.h"
#include "core/detect/record/node_settings.h"
#include "core/detect/record/open_requests.h"
#include "core/detect/record/other_balancers.h"
#include "core/detect/record/other_parts.h"
#include "core/detect/record/probe_record.h"
#include "core/detect/record/process_record.h"
#include "core/detect/record/progress.h"
#include "core/detect/record/request_ledger.h"
#include "core/detect/record/request_pauses.h"
#include "core/detect/record/request_table.h"
#include "core/detect/record/served_work.h"
#include "core/model/assessment.h"
#include "core/model/losses.h"

namespace fettle::core {

/// What ActivityRecorder has last read of the node's processes.
struct ProcessActivity {
  Time read_at;
  bool prepares = false;      // they compile or load, and so write no response
  Duration idle_for{0};       // zero unless their GPU is known to rest
  bool may_be_proxy = false;  // so their idleness says little
  /// Jobs wait in the node's queue while it rests. It lasts until a process serves again.
  bool queue_stalls = false;
  std::uint64_t dropped_jobs = 0;  // of that queue, by the newest restart that dropped any
  Time dropped_at;                 // when that was found
};

/// The requests at one node that have come through this host's load balancer.
struct BalancerRecord {
  explicit BalancerRecord(const CounterRecord& counters) : progress(counters) {}

  Progress progress;  // those that run
  OpenRequests open;  // the same, one by one
  RequestPauses pauses;
  RequestTable table;
  ServedWork served;
  Time taken_at;  // the start of the newest user's request that one of its processes has read

  /// The cluster's verdicts on the node, while users can tell their cause.
  std::optional<FailureStreak> verdicts;
  /// What the own host of a node elsewhere has reported.
  struct {
    bool prepares = false;
    bool is_stuck = false;
  } remote;

  // By the newest poll.
  bool is_polled = false;
  Time polled_at;
  Duration hang_after = kHangAfter;
  bool gets_traffic = true;
  bool counts_all = false;   // `running` leaves no request out
  std::int64_t running = 0;  // zero after a poll that failed
  Time used_at;              // by a user, or else first polled
  Time responded_at;         // also to a GET, if the service gets nothing else
};

struct WorkRecord {
  WorkRecord() = default;
  WorkRecord(const WorkRecord&) = delete;
  WorkRecord& operator=(const WorkRecord&) = delete;
  ~WorkRecord() = default;

  /// Forgets what no probe of that watch reports any more.
  void watch(const Watch& watch);
  void forget_balancer() { balancer = BalancerRecord(counters); }
  /// Any sample of this host, as its probe's own rules see it.
  void probed(const Question& question, const Sample& sample, Outcome seen);

  /// The newest sign of life: its counters moved, a response grew or completed, or a canary passed.
  [[nodiscard]] Time lived_at() const;
  /// Its counters have shown a heartbeat within the last minute, and do not idle now.
  [[nodiscard]] bool has_counters(Time now) const;
  /// Its processes compile or load, on whichever host.
  [[nodiscard]] bool prepares() const { return activity.prepares || balancer.remote.prepares; }
  /// Its hang is confirmed, or a signal has stopped its processes while work waits.
  [[nodiscard]] bool is_stuck() const {
    return assessment.state == Assessment::State::Hung ||
           (assessment.report.is == Activity::Stopped && assessment.since != kNever);
  }
  /// This host's requests that wait for the node, and not for their client.
  [[nodiscard]] std::int64_t waiting() const;
  /// Of all load balancers.
  [[nodiscard]] WorkFacts work() const;
  /// Five different requests in a row have failed, the last one within a minute: the hash of its
  /// model, which has served there. In an outage one request is enough.
  [[nodiscard]] std::optional<std::uint64_t> failing_model(Time now, bool in_outage = false) const;
  /// `requests.running` and `requests.idle` for playbooks, as far as they are known.
  [[nodiscard]] Values readings(Time now) const;
  /// For the other hosts. `before`: the previous report.
  [[nodiscard]] SharedWork shared(const SharedWork& before, Time now) const;

  NodeSettings settings;
  CounterRecord counters;
  ProbeRecord probes;
  NodeConditions conditions;
  ProcessRecord processes;
  ProcessActivity activity;
  Assessment assessment;
  BalancerRecord balancer{counters};
  OtherBalancers elsewhere;
  OtherParts parts;
  RequestLedger ledger;
  Time bypassed_until;  // users reach the node without a load balancer
};

}  // namespace fettle::core
