// WaitingWork: since when a canary or users' requests have waited at a node without a response.
// Where that is in doubt at resting processes, it asks for a canary. Pure.
#pragma once

#include <utility>

#include "core/model/process_sample.h"

namespace fettle::core {

class WaitingWork {
 public:
  /// Processes that have rested so long beside a request are suspect.
  static constexpr Duration kSuspectAfter = std::chrono::seconds(3);
  /// Work must have waited so long without a break at resting processes.
  static constexpr Duration kCountsAfter = std::chrono::seconds(10);
  /// There are gaps between canaries, so a wait ends only after this time without work.
  static constexpr Duration kEndsAfter = std::chrono::seconds(30);

  /// `rests_for`: for how long the processes have been idle or stopped. `is_engine`: they would
  /// not rest if the node worked.
  void take(const ProcessSample& sample, Duration rests_for, bool is_engine);

  /// kNever: no work waits.
  [[nodiscard]] Time since() const { return since_; }
  [[nodiscard]] bool is_suspect() const { return suspect_since_ != kNever; }
  /// True once for each canary that is to find out whether the node would work.
  [[nodiscard]] bool take_canary_request() { return std::exchange(wants_canary_, false); }

 private:
  bool finds_work(const ProcessSample& sample, Duration rests_for);

  Time since_ = kNever;
  Time requests_wait_since_ = kNever;
  Time reported_since_ = kNever;
  Time suspect_since_ = kNever;
  Time next_canary_;
  bool wants_canary_ = false;
};

}  // namespace fettle::core
