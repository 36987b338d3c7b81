// LookCounts: what a host counts of its own probes, for the metrics. Plain data; nothing is decided
// by it.
#pragma once

#include <array>
#include <cstddef>
#include <cstdint>
#include <map>
#include <span>
#include <string>
#include <vector>

#include "core/model/time.h"
#include "core/model/words.h"

namespace fettle::core {

/// How many values of an enum there are: its arrays are indexed by the value.
template <typename Enum>
constexpr std::size_t enum_size() {
  return static_cast<std::size_t>(enum_last(Enum{})) + 1;
}

/// Durations counted into fixed buckets.
class Histogram {
 public:
  /// `bounds`: the buckets' inclusive upper bounds, ascending; beyond the last stands "the rest".
  explicit Histogram(std::span<const Duration> bounds);

  void observe(Duration value);

  std::span<const Duration> bounds() const { return bounds_; }
  /// Per bucket, not cumulative; one more than bounds(), the last being the rest.
  std::span<const std::uint64_t> counts() const { return counts_; }
  std::uint64_t count() const { return count_; }
  Duration sum() const { return sum_; }

 private:
  std::vector<Duration> bounds_;
  std::vector<std::uint64_t> counts_;
  std::uint64_t count_ = 0;
  Duration sum_{0};
};

/// 1 ms to 10 s: what a network or a disk may take.
std::span<const Duration> latency_bounds();

/// The looks of one probe kind.
struct KindLooks {
  std::array<std::uint64_t, enum_size<Outcome>()> outcomes{};
  Histogram latency{latency_bounds()};  // of every look that was one: not of cannot_probe

  void count(Outcome outcome, Duration took);
};

/// The looking side of a host.
struct LookCounts {
  std::map<std::string, KindLooks> kinds;
  Histogram late{latency_bounds()};  // how long after its due time a look began
  std::uint64_t too_late = 0;        // looks that began so late that this host is behind
  std::uint64_t missed = 0;          // slots that passed while the look before was still out
};

}  // namespace fettle::core
