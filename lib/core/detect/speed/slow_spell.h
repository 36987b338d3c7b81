// SlowSpell: when a node that is slower than its baseline gets a warning, and when this member asks
// for its restart. CanarySpeed has the baseline, and repair/slow_restart.h decides. Pure.
//
// A long prompt or a full batch slows a canary down as a fault does. So any canary can end a spell,
// but only one that ran alone confirms it, and only if the host shows no other cause.
#pragma once

#include <cstdint>
#include <optional>

#include "core/detect/record/node_conditions.h"
#include "core/model/slow_limits.h"

namespace fettle::core {

/// One canary against the baseline. Each `times` is a multiple of the usual time for a token.
struct CanaryTiming {
  std::uint64_t model = 0;
  NodeConditions::Span span;  // from its request to its last timed token
  std::optional<double> load;
  double times = 1;          // at an idle node
  double times_at_load = 1;  // at SlowSpell::excused_load()
  double times_alone = 0;    // while it ran alone; 0: it is not known to have
  bool late = false;         // the whole canary took kSlowRestartsAt times as long
};

class SlowSpell {
 public:
  static constexpr double kWarnsAt = 3;
  /// A warning needs so many slow canaries over kWarnsAfter.
  static constexpr std::uint32_t kCanaries = 3;
  static constexpr Duration kWarnsAfter = std::chrono::seconds(30);
  /// A restart needs so many that ran alone. Each one with a cause on the host takes one back.
  static constexpr std::uint32_t kConfirmations = 2;
  /// At the beginning of a spell, canaries follow each other closely for so long.
  static constexpr Duration kExaminedFor = std::chrono::minutes(5);
  /// What a canary has shown is out of date after this time.
  static constexpr Duration kStandsFor = std::chrono::minutes(15);

  void timed(const CanaryTiming& canary);
  /// Judges the newest canary, once the host's readings cover it.
  void conclude(const NodeConditions& conditions, Time now);
  /// The node restarts, loads or sleeps. The warning stays until one canary is quick.
  void begin_anew();
  /// The model was not asked, and may be unloaded.
  void rest() { due_ = false; }

  /// Requests pile up at a slow node, so those that came after the warning excuse nothing.
  [[nodiscard]] double excused_load(double load) const;
  [[nodiscard]] bool is_slow() const { return slow_; }
  /// More canaries are needed to confirm or to end a spell.
  [[nodiscard]] bool is_open() const { return suspected_ || score_ > 0 || since_; }
  /// It is slow, also for a canary that ran alone.
  [[nodiscard]] bool is_slow_alone() const { return slow_ && slow_alone_; }
  [[nodiscard]] bool needs_restart() const { return due_; }
  [[nodiscard]] HostCause cause() const { return cause_; }
  /// The next canary may confirm the spell, if the engine's gauges are read meanwhile.
  [[nodiscard]] bool needs_gauges() const { return may_run_alone_ && (suspected_ || since_); }
  [[nodiscard]] bool needs_canary(Time now) const;

  /// Only the warning outlives the daemon.
  template <typename Archive>
  friend void fields(Archive& ar, SlowSpell& v) {
    ar(v.model_, v.score_, v.slow_, v.slow_alone_, v.load_at_warning_);
  }

 private:
  void interrupt();
  void count_for_warning(const CanaryTiming& canary);
  void count_for_restart(const CanaryTiming& canary);

  std::uint64_t model_ = 0;
  std::optional<Time> timed_at_;
  bool may_run_alone_ = false;
  bool suspected_ = false;               // the newest canary was slow, for whatever reason
  std::optional<CanaryTiming> pending_;  // for conclude()
  HostCause cause_ = HostCause::Unseen;

  std::uint32_t score_ = 0;  // rises with each slow canary, and falls with each other one
  Time scored_since_;
  bool slow_ = false;
  bool slow_alone_ = false;
  double load_at_warning_ = 0;

  std::optional<Time> since_;  // canaries have been kSlowRestartsAt times slower since then
  std::uint32_t quick_ = 0;    // canaries in a row whose tokens were not
  std::uint32_t confirmations_ = 0;
  Time confirmed_at_;
  bool due_ = false;
};

}  // namespace fettle::core
