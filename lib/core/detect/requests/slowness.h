// The test for slowness: has a node's work taken far longer than it used to at such a load, and for
// far longer than such spells usually last? What most peers have lost in speed does not count.
// Pure.
//
// A timing is slow at `outlier.latency` times the expected time. A spell begins with a slow timing,
// and ends once quick ones have made up for it. Reading a long prompt is such a spell, so their
// lengths are learned like pauses (silence.h), with the same chance of a false suspicion.
#pragma once

#include <cstdint>
#include <deque>
#include <optional>
#include <span>
#include <utility>

#include "core/detect/requests/finding.h"
#include "core/detect/requests/usual.h"

namespace fettle::core {

struct SlownessFinding : TestFinding {
  double times = 1;  // the expected time
};

class Slowness {
 public:
  /// A spell is suspect after kFactor times the usual longest, kLimitMin and kTimingsMin slow
  /// timings.
  static constexpr double kFactor = 4;
  static constexpr Duration kLimitMin = std::chrono::seconds(2);
  static constexpr std::uint32_t kTimingsMin = 5;
  /// Until N requests were served, the usual spell lasts at least this, divided by N.
  static constexpr Duration kUnknownSpell = std::chrono::seconds(150);
  /// Proof takes this long, and twice the limit.
  static constexpr Duration kProofAfter = std::chrono::seconds(30);
  /// Quick timings have to make up for at most so much lost time.
  static constexpr Duration kDebtMax = std::chrono::seconds(5);
  /// No response is expected to be quicker.
  static constexpr Duration kJitter = std::chrono::milliseconds(50);

  using Others = std::span<const Slowness* const>;

  /// The number of requests at the node.
  void loaded(double requests, Others peers, Time at);
  /// True: it was slow. `decides`: it counts for spells. `ended`: else it would have taken longer.
  bool timed(const Timing& timing, Others peers, double slow_at, bool decides, bool ended = true);
  /// `seen`: the requests that the node and its peers have served.
  SlownessFinding find(Others peers, double seen, double slow_at, Time now);

  /// The end of the newest timing that decides, if that was slow; and if it was not.
  [[nodiscard]] Time slow_at() const { return newest_slow_ ? newest_ : Time{}; }
  [[nodiscard]] Time quick_at() const { return newest_slow_ ? Time{} : newest_; }

 private:
  struct Spell {
    Time began;
    double seconds = 0;             // with work
    double debt = 0;                // seconds
    std::optional<double> limit{};  // as in Silence::Pause
    std::uint32_t slow = 0;
  };

  [[nodiscard]] double load_at(Time began) const;

  [[nodiscard]] double slowdown() const { return expected_ > 0 ? took_ / expected_ : 1; }

  UsualSpeed usual_{kTimingsMin};
  double requests_ = 0;
  std::deque<std::pair<Time, double>> loads_;  // each change
  double took_ = 0, expected_ = 0;             // fading sums of the newest timings
  std::optional<Spell> spell_;
  Longest longest_;
  Time newest_;
  bool newest_slow_ = false;
};

}  // namespace fettle::core
