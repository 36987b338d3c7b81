// IdleFloor: the CPU that a server uses while it has no work. A web framework may poll its own
// queue, as Gradio does with a tenth of a core, so such a server is never near zero. Pure.
#pragma once

#include <algorithm>
#include <optional>
#include <utility>

namespace fettle::core {

class IdleFloor {
 public:
  /// Takes the cores that were in use for one second in which no work was known to wait. A job
  /// that nobody waits for may have run, so the floor falls at once and rises only slowly.
  void take(double cores) {
    constexpr int kSeconds = 5;
    constexpr double kFloorMax = 0.2, kRisesBy = 0.0005;
    sum_ += cores;
    if (++seconds_ < kSeconds) return;
    const double mean = std::exchange(sum_, 0) / std::exchange(seconds_, 0);
    if (mean <= kFloorMax) floor_ = std::min(mean, floor_.value_or(mean) + kRisesBy);
  }

  /// The cores that are still idle: requests that pile up cost some, and make the polls longer.
  [[nodiscard]] double idle_cores() const {
    constexpr double kForRequests = 0.02;
    return kForRequests + (2 * floor_.value_or(0));
  }

 private:
  std::optional<double> floor_;
  double sum_ = 0;
  int seconds_ = 0;
};

}  // namespace fettle::core
