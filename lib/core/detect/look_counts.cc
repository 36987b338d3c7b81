#include "core/detect/look_counts.h"

#include <algorithm>

namespace fettle::core {

Histogram::Histogram(std::span<const Duration> bounds)
    : bounds_(bounds.begin(), bounds.end()), counts_(bounds.size() + 1) {}

void Histogram::observe(Duration value) {
  const auto bucket = std::ranges::lower_bound(bounds_, value) - bounds_.begin();
  ++counts_[static_cast<std::size_t>(bucket)];
  ++count_;
  sum_ += value;
}

std::span<const Duration> latency_bounds() {
  using std::chrono::milliseconds;
  static constexpr std::array<Duration, 12> kBounds{
      milliseconds(1),   milliseconds(2),    milliseconds(5),    milliseconds(10),
      milliseconds(25),  milliseconds(50),   milliseconds(100),  milliseconds(250),
      milliseconds(500), milliseconds(1000), milliseconds(2500), milliseconds(10000)};
  return kBounds;
}

void KindLooks::count(Outcome outcome, Duration took) {
  ++outcomes[static_cast<std::size_t>(outcome)];
  if (outcome != Outcome::CannotProbe) latency.observe(took);
}

}  // namespace fettle::core
