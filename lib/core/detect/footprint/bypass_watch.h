// BypassWatch: do clients reach a node without the gateway? Its counters show that if they move
// while neither the gateway nor a probe has a request there. Pure; it has no clock.
#pragma once

#include <algorithm>
#include <utility>

#include "core/detect/record/counter_record.h"
#include "core/detect/requests/users_say.h"

namespace fettle::core {

class BypassWatch {
 public:
  static constexpr Duration kLastsFor = kBypassLastsFor;
  /// An operator's single test is no bypass.
  static constexpr int kSightingsMin = 3;

  /// `before`: the record without this reading.
  /// `known_work_until`: when the gateway or a probe last had a request there; kNever: one runs.
  /// `may_go_on`: the engine may still work on that, although its client has left.
  /// True: this reading shows the bypass.
  bool read(const EngineCounters& counters, const CounterRecord& before, Time known_work_until,
            bool may_go_on, Time now) {
    constexpr Duration kCountersLag = std::chrono::seconds(2);
    if (!counters.running) return false;
    const std::optional<double> heartbeat = before.newest().heartbeat;
    const bool works = (heartbeat && counters.heartbeat > heartbeat) || counters.requests() > 1;
    if (before.read_at() - kCountersLag <= known_work_until) {
      may_go_on_ = may_go_on_ || may_go_on;
      return false;
    }
    if (!works && counters.requests() == 0) may_go_on_ = false;
    if (!works || may_go_on_) return false;
    if (now - std::exchange(seen_at_, now) >= kLastsFor) sightings_ = 0;
    sightings_ = std::min(sightings_ + 1, kSightingsMin);
    return sightings_ == kSightingsMin;
  }

  /// What the gateway says, less all that rests on its seeing every request.
  [[nodiscard]] UsersSay discount(UsersSay users, Time now) const {
    if (sightings_ < kSightingsMin || now - seen_at_ >= kLastsFor) return users;
    if (users.outcome == Outcome::Nothing || users.outcome == Outcome::Pass)
      users.outcome = Outcome::CannotProbe;
    users.counts_running = users.activity.is_checked = false;
    if (users.prepares == false) users.prepares.reset();
    users.unread_bytes.reset();
    return users;
  }

 private:
  Time seen_at_;
  int sightings_ = 0;
  bool may_go_on_ = false;
};

}  // namespace fettle::core
