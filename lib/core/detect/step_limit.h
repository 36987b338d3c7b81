// StepLimit: for how long the counters of one healthy node may stand still while it has work. It
// chooses among the rows `steps`, `counters` and `silence` of kHangLimits. Pure; it has no clock.
//
// Counters move once in a step. A step takes as long as the longest recent standstill that ended by
// itself, or as a whole batch at the canary's speed if that is longer. For example, a canary that
// reads its 20 tokens in 0.2 s allows 20 s for a batch of 2,048, and 40 s at a depth of 8,192.
#pragma once

#include <array>
#include <deque>
#include <optional>

#include "core/detect/requests/prompt_time.h"
#include "core/detect/requests/users_say.h"
#include "core/model/hang_limits.h"
#include "core/model/sample.h"

namespace fettle::core {

/// The value of StepFacts::may_prepare. `running`: the engine's requests, without Fettle's canary.
bool may_prepare(const StepFacts& step, const UsersSay& users, bool multimodal, double running);

class StepLimit {
 public:
  /// An older sample says nothing of now. Observers that take turns read the counters every 15 s.
  static constexpr Duration kFreshFor = std::chrono::seconds(20);
  static constexpr Duration kRemembersFor = std::chrono::hours(1);

  /// A canary that has passed.
  void canary(const Sample& sample);
  /// What the node's own host knows: NodeActivity::sees_engine() and excused().
  void host(bool sees_engine, Duration excused);
  /// A reading of the counters. `still_since`: they have stood with work since then.
  void counters(const Sample& sample, std::optional<Time> still_since);

  /// The limit of the present step. `options`: of the probe that reads the counters.
  [[nodiscard]] AppliedLimit limit(const Options& options) const;
  /// The same without the row `steps`.
  [[nodiscard]] AppliedLimit fixed_limit(const Options& options) const;
  /// The row for a hang within a response, at its least length.
  [[nodiscard]] AppliedLimit usual_limit(const Options& options) const;
  /// A standstill of this length is a stall. It is `least`, unless slots show a longer step.
  [[nodiscard]] Duration stalls_after(Duration least) const;
  [[nodiscard]] bool is_fresh(Time now) const { return now - read_at_ <= kFreshFor; }
  /// The longest recent standstill that ended by itself, in a step like the present one.
  [[nodiscard]] Duration observed() const;
  [[nodiscard]] bool has_slots() const { return step_.from_slots; }
  [[nodiscard]] bool reads_prompt() const { return step_.prompt_tokens > 0; }

 private:
  struct Standstill {
    Time since;
    int readings = 0;
    bool may_prepare = false;
    Duration explained{0};
  };
  struct Longest {
    Duration length{0};
    Time ended;
  };
  struct CanaryTimes {
    Duration first_token, next_token;
  };
  struct Speed {
    PromptTime prompts;                // for an engine without slots
    std::deque<CanaryTimes> canaries;  // the newest
    std::array<Longest, 2> longest;    // by whether slots show a prompt
  };

  [[nodiscard]] AppliedLimit limit_in_spec(const Options& options) const;
  [[nodiscard]] Duration time_of_steps(const Options& options) const;
  /// Nothing: the speed is not known.
  [[nodiscard]] std::optional<Duration> estimated() const;

  Speed speed_;
  StepFacts step_;  // of the newest reading
  bool has_metrics_ = true, has_memory_ = false;
  Time read_at_;
  std::optional<Standstill> standstill_;
  bool sees_engine_ = false;
};

}  // namespace fettle::core
