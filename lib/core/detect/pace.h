// Pace: how long something takes at one node, beside how long it takes at others. Of times, as log2
// of ns: twice as long is always one more.
#pragma once

#include <algorithm>
#include <cmath>
#include <cstddef>
#include <cstdint>
#include <optional>
#include <vector>

#include "core/model/time.h"

namespace fettle::core {

/// This many times as long as elsewhere is a node that crawls.
inline constexpr double kCrawls = 10;

inline double log2_of(Duration took) {
  return std::log2(double(std::max<std::int64_t>(took.count(), 1)));
}

struct Pace {
  double now = 0;
  double past = 0;  // follows slowly, and not what is slow
  std::size_t count = 0;

  /// `newest`, `oldest`: of how many times the two are about the mean.
  void follow(double took, bool slow, std::size_t newest, std::size_t oldest) {
    ++count;
    now += (took - now) / double(std::min(count, newest));
    if (!slow) past += (took - past) / double(std::min(count, oldest));
  }
};

/// What it takes elsewhere: the median of the peers. Beside a single one the longer of its pace and
/// of the node's own past. Nothing: too little is known.
inline std::optional<double> usual_pace(std::vector<double> peers, const Pace* own) {
  if (peers.size() > 1) {
    const auto middle = peers.begin() + std::ptrdiff_t(peers.size() / 2);
    std::ranges::nth_element(peers, middle);
    return *middle;
  }
  if (peers.empty() || own == nullptr) return std::nullopt;
  return std::max(own->past, peers.front());
}

}  // namespace fettle::core
