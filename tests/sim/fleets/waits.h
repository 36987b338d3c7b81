// Waits: a histogram of the seconds until a first token, from 20 ms to 35 minutes in steps of 8%.
#pragma once

#include <algorithm>
#include <array>
#include <cmath>
#include <cstddef>
#include <numeric>

namespace fettle::sim::fleets {

/// One seed's `Counter` is narrow, so that its score fits into one write to a pipe.
template <typename Counter>
struct Waits {
  static constexpr std::size_t kBuckets = 150;
  static constexpr double kLeast = 0.02, kStep = 1.08;

  static std::size_t bucket_of(double wait) {
    const double steps = std::log(std::max(wait / kLeast, 1.0)) / std::log(kStep);
    return std::min(static_cast<std::size_t>(steps), kBuckets - 1);
  }

  void add(double wait) {
    ++buckets.at(bucket_of(wait));
    sum += wait;
  }
  template <typename Other>
  void add(const Waits<Other>& other) {
    for (std::size_t i = 0; i < kBuckets; ++i) buckets.at(i) += other.buckets.at(i);
    sum += other.sum;
  }

  [[nodiscard]] double count_from(double wait) const {
    return std::accumulate(buckets.begin() + bucket_of(wait), buckets.end(), 0.0);
  }
  [[nodiscard]] double mean() const { return sum / std::max(count_from(0), 1.0); }
  /// It interpolates within a bucket.
  [[nodiscard]] double quantile(double share) const {
    double left = share * count_from(0), steps = 0;
    for (const double count : buckets) {
      if (count > left) return kLeast * std::pow(kStep, steps + left / count);
      left -= count;
      ++steps;
    }
    return 0;
  }

  std::array<Counter, kBuckets> buckets{};
  double sum = 0;
};

}  // namespace fettle::sim::fleets
