// TimeShare: how much of a loop's time others may take who ask it for work: a share, and a little
// in advance. Pure: whoever works says how long it took.
#pragma once

#include <algorithm>

#include "core/model/time.h"

namespace fettle::core {

class TimeShare {
 public:
  /// One part in `parts`.
  TimeShare(int parts, Duration in_advance) : parts_(parts), in_advance_(in_advance) {}

  /// Work for them was done.
  void spent(Time began, Time ended) {
    paid_until_ = std::max(paid_until_, began) + (ended - began) * parts_;
  }
  /// How long they are to wait now; 0: no longer.
  Duration wait(Time now) const { return std::max(Duration{0}, paid_until_ - in_advance_ - now); }

 private:
  int parts_;
  Duration in_advance_;
  Time paid_until_;
};

}  // namespace fettle::core
