// RecentCount: how often something happened within the last minute, by the second. Pure.
#pragma once

#include <algorithm>
#include <cstdint>
#include <vector>

#include "core/model/time.h"

namespace fettle::core {

class RecentCount {
 public:
  static constexpr Duration kWindow = std::chrono::seconds(60);

  /// A negative number takes back what was counted before.
  void add(Time at, std::int64_t number = 1) {
    if (number == 0) return;
    if (!seconds_.empty() && at - seconds_.back().began < std::chrono::seconds(1)) {
      seconds_.back().count += number;
      return;
    }
    std::erase_if(seconds_, [at](const Second& one) { return at - one.began >= kWindow; });
    seconds_.push_back({.began = at, .count = number});
  }

  /// Of the last `span`, which is kWindow at most. Never below 0.
  [[nodiscard]] std::int64_t count(Time now, Duration span = kWindow) const {
    std::int64_t sum = 0;
    for (const Second& one : seconds_) sum += now - one.began < span ? one.count : 0;
    return std::max<std::int64_t>(sum, 0);
  }

  /// How long ago the oldest one within kWindow was; zero: there is none.
  [[nodiscard]] Duration age(Time now) const {
    const auto oldest = std::ranges::find_if(
        seconds_, [now](const Second& one) { return one.count > 0 && now - one.began < kWindow; });
    return oldest == seconds_.end() ? Duration{0} : now - oldest->began;
  }

  void clear() { seconds_.clear(); }

 private:
  struct Second {
    Time began;
    std::int64_t count = 0;
  };
  std::vector<Second> seconds_;
};

}  // namespace fettle::core
