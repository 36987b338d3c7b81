// Pace: how long something takes at one node, beside how long it takes at others. Of times, as log2
// of ns: twice as long is always one more.
#pragma once

#include <algorithm>
#include <cmath>
#include <cstddef>
#include <cstdint>

#include "core/model/time.h"

namespace fettle::core {

inline double log2_of(Duration took) {
  return std::log2(double(std::max<std::int64_t>(took.count(), 1)));
}

struct Pace {
  double now = 0;
  std::size_t count = 0;

  /// `newest`: of how many times `now` is about the mean.
  void follow(double took, std::size_t newest) {
    ++count;
    now += (took - now) / double(std::min(count, newest));
  }
};

}  // namespace fettle::core
