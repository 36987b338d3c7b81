// GatewayUptime: finds the times in which the gateway of this host did not serve, also those that
// this member did not live through. Pure; it has no clock.
#pragma once

#include <algorithm>
#include <cstdint>
#include <utility>

#include "core/model/tally.h"

namespace fettle::core {

class GatewayUptime {
 public:
  /// Polls are up to a second apart, so a shorter gap may have been none.
  static constexpr std::int64_t kShortestMs = 2000;

  /// `served`: when an earlier run of this member last saw it serve; zero: not known.
  explicit GatewayUptime(WallTime served = {}) : served_(served) {}

  /// `started`: when its process opened the ports; zero: it took them over, or that is not known.
  void responded(WallTime now, WallTime started) {
    has_responded_ = true;
    const bool failed = std::exchange(failed_, false);
    const WallTime before = std::exchange(served_, now);
    const WallTime back = started > before ? std::min(started, now) : failed ? now : before;
    if (before.ms != 0 && back.ms - before.ms >= kShortestMs) downtime_ = {before, back};
  }
  /// It does not run, or is frozen. Before its first response to this member, only a new start
  /// shows how long that has lasted.
  void failed() { failed_ = has_responded_; }

  /// The newest one that has ended.
  [[nodiscard]] WallSpan downtime() const { return downtime_; }
  [[nodiscard]] WallTime served() const { return served_; }

 private:
  WallTime served_;
  bool has_responded_ = false;
  bool failed_ = false;
  WallSpan downtime_;
};

}  // namespace fettle::core
