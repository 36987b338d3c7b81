// A node's own past: how long its pauses last, and how long its work takes.
#pragma once

#include <algorithm>
#include <chrono>
#include <cstddef>
#include <cstdint>
#include <map>
#include <optional>
#include <utility>

#include "core/detect/ended_request.h"
#include "core/model/sample.h"

namespace fettle::core {

inline double seconds_in(Duration length) { return std::chrono::duration<double>(length).count(); }
inline Duration in_duration(double seconds) { return Duration(std::int64_t(seconds * 1e9)); }
/// What any response may take, in seconds.
inline constexpr double kJitterSeconds = 0.05;
/// A node is slow at this multiple of its usual time, and crawls at the second.
inline constexpr double kSlowAt = 3, kCrawlsAt = 10;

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

/// A kind of work. Only timings of one kind are compared.
struct Work {
  enum What : std::uint8_t {
    Response,
    StreamedResponse,
    Streams,
    Canary,
    CanarySteps,
    CountedResponse  // no stream, and its tokens are known
  };
  What what = Response;
  std::uint64_t id = 0;  // a path or a probe, and its model
  int size = 0;          // of a response, within a factor of four
  friend auto operator<=>(const Work&, const Work&) = default;
};
constexpr Work::What enum_last(Work::What /*any*/) { return Work::CountedResponse; }
template <typename Archive>
void fields(Archive& ar, Work& v) {
  ar(v.what, v.id, v.size);
}

/// How long a piece of work took.
struct Timing {
  Work of;
  Time began;
  Duration took{0};
  double amount = 1;     // the bytes that each of Streams has written; CountedResponse's tokens
  bool complete = true;  // else it would have taken longer
  Duration waited{0};    // of `took`: what may have passed before its first token
};
Timing timing_of(const EndedRequest& request, Time ended);
Timing timing_of(const Sample& canary);

/// A node's best lasting speed for each kind of work, at each load that it has had. Load is the
/// number of its requests.
class UsualSpeed {
 public:
  /// The usual time may double in this time. A faster decline is not followed.
  static constexpr Duration kMayDoubleIn = std::chrono::hours(24 * 7);
  /// The usual time is a mean of about so many timings.
  static constexpr double kTimings = 20;
  static constexpr std::size_t kEntriesMax = 256;

  /// A kind is known after `needed` timings at one load. Until then, one will do for a canary.
  explicit UsualSpeed(double needed) : needed_(needed) {}

  void learn(const Timing& timing, double load);
  /// In seconds. At a higher load than the node has had, it grows in proportion, as in a queue.
  [[nodiscard]] std::optional<double> expected(const Timing& timing, double load) const;
  /// The load at which the past behind expected() was measured.
  [[nodiscard]] std::optional<double> known_load(const Timing& timing, double load) const;

  /// After it was read from a file: the saved times may be of another boot.
  void resume(Time now) {
    for (auto& [key, entry] : entries_) entry.learned = now;
  }
  template <typename Archive>
  friend void fields(Archive& ar, UsualSpeed& v) {
    ar(v.entries_);
  }

 private:
  using Key = std::pair<Work, int>;  // the kind, and the load's power of two
  struct Entry {
    double count = 0;
    double seconds = 0, amount = 0, load = 0;  // moving means
    double best = 0;                           // seconds for one unit of work
    Time learned;

    template <typename Archive>
    friend void fields(Archive& ar, Entry& v) {
      ar(v.count, v.seconds, v.amount, v.load, v.best);
    }
  };

  [[nodiscard]] const Entry* nearest(const Timing& timing, double load) const;

  double needed_;
  std::map<Key, Entry> entries_;
};

/// The load that may explain a node's slowness. Requests pile up at a slow node, so its own count
/// is believed only up to twice its peers'.
inline double explaining_load(double own, std::optional<double> peers) {
  return peers ? std::min(own, 2 * (*peers + 1)) : own;
}

}  // namespace fettle::core
