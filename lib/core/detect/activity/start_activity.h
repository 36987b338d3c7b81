// The assessment of a start: whether a node's processes get anywhere before they first serve. Pure.
//
//   state      sign
//   Preparing  it has loaded or compiled within kIdleStartFor, or a compiler has earned more time
//   Stalled    it has not, and its limit is not over or it has none
//   Hung       one of its StartLimits is over
//
// Each host of a node assesses its own processes. The cluster sets the limits, and takes a start
// for hung once all of those hosts do (health/starts.h).
#pragma once

#include <cstdint>
#include <optional>

#include "core/detect/activity/usage_meter.h"
#include "core/model/assessment.h"
#include "core/model/sample.h"

namespace fettle::core {

/// What is known of a start at one moment. A time that is not known is zero, which ends no limit.
struct StartFacts {
  Time now;
  Duration age{0};
  Duration idle_for{0};     // without any work
  Duration stalled_for{0};  // without loading or compiling, less the waits for a CPU
  bool shares_gpu = false;  // a neighbour has computed on its GPU in that time
};

Assessment assess_start(const StartFacts& facts, const StartLimits& limits);

/// Gathers the facts of one start from its samples, and reports its assessment.
class StartActivity {
 public:
  /// The same for the node's next start, with what this one has shown of a good start.
  [[nodiscard]] StartActivity successor() const;

  /// After `usage` has taken the sample that follows `before`.
  void take(const UsageMeter& usage, const ProcessSample& before, const HangSettings& settings);
  void progressed() { stalled_for_ = {}; }

  [[nodiscard]] Assessment assess(const UsageMeter& usage, bool has_served,
                                  const HangSettings& settings) const;
  /// Fills in `sample.host.start`.
  void describe(const UsageMeter& usage, bool has_served, const HangSettings& settings,
                Sample& sample);

 private:
  [[nodiscard]] StartFacts facts(const UsageMeter& usage, bool has_served) const;
  [[nodiscard]] bool has_earned_time(const UsageMeter& usage) const;

  std::optional<Duration> took_;
  bool has_served_ = false;
  Time seen_at_ = kNever;  // its first sample
  Time worked_at_;         // it last showed anything at all
  Duration stalled_for_{0};
  bool shares_gpu_ = false;
  Duration loaded_{0};
  std::uint64_t good_bytes_ = 0;  // anonymous, when the newest good start was first seen to serve
};

}  // namespace fettle::core
