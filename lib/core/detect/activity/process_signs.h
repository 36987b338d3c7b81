// ProcessSigns: the questions that ActivityRecorder and assess() both ask of the record of a node
// on this host. It keeps nothing, and the record outlives it. Pure.
#pragma once

#include "core/detect/record/work_record.h"

namespace fettle::core {

class ProcessSigns {
 public:
  explicit ProcessSigns(const WorkRecord& record) : record_(&record) {}

  [[nodiscard]] const ProcessRecord::Life& life() const { return record_->processes.life; }
  [[nodiscard]] const UsageMeter& usage() const { return life().usage; }
  [[nodiscard]] const ProcessSample& last() const { return usage().last(); }
  [[nodiscard]] const ProbeRecord::HealthPath& health() const { return record_->probes.health; }
  /// Empty if no probe of the counters has a part in the verdict.
  [[nodiscard]] const CounterRecord& counters() const;

  /// The host knows all of the node's processes, and the engine computes in them. Otherwise they
  /// may be a wrapper or a proxy, which is idle while the engine works.
  [[nodiscard]] bool sees_engine() const;
  /// The same, or the operator takes them for the server, although they may be a proxy.
  [[nodiscard]] bool sees_server() const;
  [[nodiscard]] bool knows_all_parts() const;
  /// Users' requests or a queue are the evidence of work, since the server may have no other.
  [[nodiscard]] bool judges_work() const;
  [[nodiscard]] bool has_canary() const;
  /// The host of another part does not report.
  [[nodiscard]] bool has_lost_part() const { return record_->parts.has_lost_host(); }

  /// Two readings have shown the same counters, with work.
  [[nodiscard]] bool counters_stand() const;
  /// A signal has stopped a process, and the node has made no progress without it.
  [[nodiscard]] bool is_stopped() const;
  /// For how long the processes have been idle or stopped.
  [[nodiscard]] Duration rests_for() const;
  /// A user's request waits for the node. The processes await no other server's reply, and none is
  /// a client such as `docker`, whose work is done elsewhere.
  [[nodiscard]] bool users_wait_for_processes() const;
  /// The row of kHangLimits for busy processes, by what their GPU shows.
  [[nodiscard]] HangLimit busy_row() const;
  /// How long the counters may stand in the present step. Its row is Silence if that is unknown.
  [[nodiscard]] AppliedLimit counters_limit() const;
  /// The counters stand, and have a limit that this host applies.
  [[nodiscard]] bool is_timed() const;
  [[nodiscard]] HangClock::Patience patience() const;

  /// A request to another server may be sent so long before the wait that it explains shows.
  static constexpr Duration kWaitShowsWithin = std::chrono::seconds(5);

 private:
  const WorkRecord* record_;
};

}  // namespace fettle::core
