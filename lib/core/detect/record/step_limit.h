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

#include "core/detect/record/prompt_time.h"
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
  /// What the node's own host knows: ProcessSigns::sees_engine(), and the wait that has a cause.
  void host(bool sees_engine, Duration excused);
  /// A reading of the counters. `still_since`: see CounterRecord.
  void counters(const Sample& sample, Time still_since);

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
  /// A prompt's limit depends on the speed of the only loaded model, and no canary has timed that.
  [[nodiscard]] bool needs_canary() const {
    return read_at_ != Time{} && step_.model && speed_.canaries.empty();
  }
  /// Of the prompts that its slots were last seen to read. PromptTime counts two bytes a token.
  [[nodiscard]] std::uint64_t batch_bytes() const { return batch_bytes_; }
  /// That has become so with the newest reading.
  [[nodiscard]] bool has_just_lost_speed() const { return needs_canary() && is_new_model_; }
  [[nodiscard]] bool has_slots() const { return step_.from_slots; }
  [[nodiscard]] bool reads_prompt() const { return step_.prompt_tokens > 0; }

 private:
  struct Standstill {
    Time since;
    int readings = 0;
    bool may_prepare = false;
    std::uint64_t unread_bytes = 0;  // the most; UINT64_MAX: not known
    Duration explained{0};
  };
  struct Longest {
    Duration length{0};
    Time ended;
  };
  struct CanaryTimes {
    Duration first_token, next_token;
    bool has_tokens = false;
  };
  struct Speed {
    PromptTime prompts;                // for an engine without slots
    std::deque<CanaryTimes> canaries;  // the newest
    std::array<Longest, 2> longest;    // by whether slots show a prompt
  };

  [[nodiscard]] AppliedLimit limit_in_spec(const Options& options) const;
  /// How many steps of the estimated length a hang lasts.
  [[nodiscard]] double estimated_steps() const;
  [[nodiscard]] Duration time_of_steps(const Options& options) const;
  /// Nothing: the speed is not known.
  [[nodiscard]] std::optional<Duration> estimated() const;

  Speed speed_;
  StepFacts step_;  // of the newest reading
  bool has_metrics_ = true, has_memory_ = false;
  std::uint64_t batch_bytes_ = 0;
  Time read_at_;
  std::optional<Standstill> standstill_;
  bool sees_engine_ = false;
  bool is_new_model_ = false;  // the newest reading is the first of its model
};

}  // namespace fettle::core
