// CounterRecord: the counters of one engine, and when they last moved. It is the only place that
// compares two readings of them. Pure; it has no clock.
//
// The counters stand still if they have not moved, and each reading since has found work: requests
// that run or wait there, requests that get no response at this host's load balancer, or a canary
// that timed out. The last two count because an engine's gauges may be out of date. A counter that
// is missing, or that a restart has set back, says nothing.
#pragma once

#include <map>
#include <string>

#include "core/detect/engine_counters.h"
#include "core/detect/record/step_limit.h"
#include "core/model/sample.h"

namespace fettle::core {

/// A time of zero means never.
class CounterRecord {
 public:
  /// A sample of the probe `progress`. `is_awaited_elsewhere`: by users of another load balancer.
  void take(const Sample& sample, bool is_awaited_elsewhere = false);
  /// That probe has waited in vain for the counters, as a canary has for its tokens.
  void waited_in_vain(const Sample& sample);
  void canary_timed_out(Time sent) { owes_canary_ = moved_after_ < sent; }
  void canary_responded() {
    owes_canary_ = false;
    refute();
  }
  /// The node has responded or ended, so what the counters showed before is no stall.
  void refute() { is_refuted_ = true; }
  /// The work that waited there is gone.
  void drop_work();
  /// The node has a new process, which has yet to show its counters and its speed.
  void begin_anew();

  /// Of the newest reading with a heartbeat; `running` is of the newest reading.
  [[nodiscard]] const EngineCounters& newest() const { return newest_; }
  /// By the newest reading.
  [[nodiscard]] std::optional<double> waiting() const { return waiting_; }
  /// refute() came after the newest reading.
  [[nodiscard]] bool is_refuted() const { return is_refuted_; }
  /// When the newest reading began whose gauges showed no request.
  [[nodiscard]] Time empty_at() const { return empty_at_; }
  [[nodiscard]] bool is_asleep() const { return is_asleep_; }
  /// The present process has shown counters or slots, at work or idle.
  [[nodiscard]] bool exist() const { return has_shown_ || steps.has_slots(); }
  /// The newest reading has a heartbeat, which idle slots lack.
  [[nodiscard]] bool has_heartbeat() const { return has_heartbeat_; }
  /// The newest reading has another heartbeat than the one before, if only after a restart.
  [[nodiscard]] bool has_changed() const { return has_changed_; }

  /// When the newest probe began, or ended in vain.
  [[nodiscard]] Time probed_at() const { return probed_at_; }
  /// When the newest two readings began that had any number.
  [[nodiscard]] Time read_at() const { return read_at_; }
  [[nodiscard]] Time read_before() const { return read_before_; }
  /// When the newest two readings ended in which the engine itself gave a heartbeat.
  [[nodiscard]] Time responded_at() const { return responded_at_; }
  [[nodiscard]] Time responded_before() const { return responded_before_; }
  /// When the newest of those ended that showed a change.
  [[nodiscard]] Time changed_at() const { return changed_at_; }
  /// The engine's newest progress lies between these two probes.
  [[nodiscard]] Time moved_after() const { return moved_after_; }
  [[nodiscard]] Time moved_at() const { return moved_at_; }

  /// kNever: they move, or there is no work.
  [[nodiscard]] Time still_since() const { return still_since_; }
  [[nodiscard]] bool are_still_for(Duration length) const {
    return still_since_ <= probed_at_ - length;
  }
  /// Requests have waited so long while none ran and none used memory.
  [[nodiscard]] bool is_deadlocked_for(Duration length) const {
    return deadlocked_since_ <= probed_at_ - length;
  }
  /// One rank has stood still with work for so long, and another one has moved meanwhile.
  [[nodiscard]] bool has_rank_still_for(Duration length) const;
  /// A slot or a canary shows work. A gauge may be out of date, and a grammar holds up only its own
  /// request.
  [[nodiscard]] bool has_certain_work() const {
    return steps.has_slots() ? newest_.running > 0.0 : owes_canary_;
  }

  StepLimit steps;

 private:
  struct Rank {
    EngineCounters counters;
    Time moved_at;
    Time still_since = kNever;  // with work
  };

  void take_heartbeat(const EngineCounters& now, const Sample& sample, bool is_awaited_elsewhere);
  void take_ranks(const Sample& sample);

  EngineCounters newest_;
  std::optional<double> waiting_;
  std::map<std::string, Rank> ranks_;
  Time probed_at_, read_at_, read_before_, responded_at_, responded_before_;
  Time changed_at_, moved_after_, moved_at_, empty_at_;
  Time still_since_ = kNever;
  Time deadlocked_since_ = kNever;
  bool has_shown_ = false;
  bool has_heartbeat_ = false;
  bool has_changed_ = false;
  bool is_asleep_ = false;
  bool is_refuted_ = false;
  bool owes_canary_ = false;  // one has timed out, and they have not moved since it was sent
};

}  // namespace fettle::core
