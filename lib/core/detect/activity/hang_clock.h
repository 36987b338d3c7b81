// HangClock: how much of its limit one wait at a busy node has used. Each second counts against the
// limit of the activity in that second, so 60 s of computing and 20 s of spinning make one hang.
// Seconds between signs of preparation, and waits for a CPU, count against none. Pure.
#pragma once

#include <algorithm>
#include <map>

#include "core/detect/requests/usual.h"
#include "core/model/hang_limits.h"

namespace fettle::core {

class HangClock {
 public:
  /// What lengthens the rows of kHangLimits at one node.
  struct Patience {
    Duration steps{0};  // kStepsOfAHang steps
    Duration least{0};  // no limit is shorter
    int factor = 1;

    [[nodiscard]] Duration limit_of(HangLimit row) const {
      const Duration length = row_of(row).length;
      // A neighbour on the GPU stretches a long step as it does a short one.
      const double stretch = row == HangLimit::SharedGpu
                                 ? seconds_in(length) / seconds_in(row_of(HangLimit::Steps).length)
                                 : 1;
      return factor * std::max({length, least, in_duration(stretch * seconds_in(steps))});
    }
  };

  void count(HangLimit row, Duration time) { counted_[row] += time; }

  /// The time that is left if the node goes on as `row` says. It is negative once that is over.
  [[nodiscard]] Duration left(HangLimit row, const Patience& patience) const {
    const double limit = seconds_in(patience.limit_of(row));
    double left = limit;
    for (const auto& [other, time] : counted_)
      left -= seconds_in(time) * limit / seconds_in(patience.limit_of(other));
    return in_duration(left);
  }

 private:
  std::map<HangLimit, Duration> counted_;
};

}  // namespace fettle::core
