// UsageOption: when a canary's stream asks for its count of tokens, with `stream_options`. Some
// servers reject that key, with any status. So it is sent only to a node that has streamed without
// it and reported no count, and a request that tries it first is repeated without it if it fails.
// Pure; it has no clock.
#pragma once

#include <utility>

#include "core/model/time.h"

namespace fettle::probes {

class UsageOption {
 public:
  /// After a trial that did not pass, the next one comes so much later.
  static constexpr core::Duration kTrialGap = std::chrono::hours(1);

  /// A timed stream is about to be sent. Returns true if it is to ask for the count.
  bool ask(core::Time now) {
    if (now < asks_from_) return false;
    is_trial_ = !std::exchange(was_accepted_, false);
    asks_from_ = is_trial_ ? now + kTrialGap : core::kNever;
    return true;
  }
  /// That stream has passed. `asked`: as ask() returned. `counted`: it reported its count.
  void passed(bool asked, bool counted, core::Time now) {
    was_accepted_ = asked;
    if (asked || (!counted && asks_from_ == core::kNever)) asks_from_ = now;
  }
  /// The newest stream that asked was a trial, so its failure says nothing of the node.
  [[nodiscard]] bool is_trial() const { return is_trial_; }

 private:
  core::Time asks_from_ = core::kNever;
  bool was_accepted_ = false;  // the newest stream asked, and passed
  bool is_trial_ = false;
};

}  // namespace fettle::probes
