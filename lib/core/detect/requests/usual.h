// A node's own past: how long its pauses last, and how long its work takes.
#pragma once

#include <algorithm>
#include <chrono>
#include <cstddef>
#include <cstdint>
#include <map>
#include <optional>
#include <utility>

#include "core/model/time.h"

namespace fettle::core {

inline double seconds_in(Duration length) { return std::chrono::duration<double>(length).count(); }

/// The longest of recent times, in seconds. An old one fades.
class Longest {
 public:
  static constexpr Duration kHalvesIn = std::chrono::minutes(10);

  void add(double seconds, Time now);
  [[nodiscard]] double at(Time now) const;

 private:
  double seconds_ = 0;
  Time added_;
};

/// How long a piece of work took.
struct Timing {
  std::uint64_t kind = 0;  // only work of one kind is compared
  Time began;
  Duration took{0};
  double work = 1;  // in any unit of its kind
};

/// A node's best lasting speed for each kind of work, at each load that it has had. Load is the
/// number of its requests.
class UsualSpeed {
 public:
  /// The usual time may double in this time. A faster decline is not followed.
  static constexpr Duration kMayDoubleIn = std::chrono::hours(24 * 7);
  /// The usual time is a mean of about so many timings.
  static constexpr double kTimings = 20;
  static constexpr std::size_t kEntriesMax = 256;

  /// A kind is known after `needed` timings at one load.
  explicit UsualSpeed(double needed) : needed_(needed) {}

  void learn(const Timing& timing, double load);
  /// In seconds. At a higher load than the node has had, it grows in proportion, as in a queue.
  [[nodiscard]] std::optional<double> expected(const Timing& timing, double load) const;

 private:
  using Key = std::pair<std::uint64_t, int>;  // the kind, and the load's power of two
  struct Entry {
    double count = 0;
    double seconds = 0, work = 0, load = 0;  // moving means
    double best = 0;                         // seconds for one unit of work
    Time learned;
  };

  double needed_;
  std::map<Key, Entry> entries_;
};

/// The load that may explain a node's slowness. Requests pile up at a slow node, so its own count
/// is believed only up to twice its peers'.
inline double explaining_load(double own, std::optional<double> peers) {
  return peers ? std::min(own, 2 * (*peers + 1)) : own;
}

}  // namespace fettle::core
