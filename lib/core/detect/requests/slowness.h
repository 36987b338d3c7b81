// The judge of slowness in users' requests: has a node's work taken far longer than it used to at
// such a load, and for far longer than such spells usually last? What most peers have lost in
// speed, by load or not, does not count. Pure.
//
// A timing is slow at `outlier.latency` times the expected time. A spell begins with a slow timing,
// and ends once quick ones have made up for it. Reading a long prompt is such a spell, so their
// lengths are learned like pauses (silence.h), with the same chance of a false suspicion.
// A canary needs less evidence than a diversion, so writes_slower() excuses no load.
#pragma once

#include <array>
#include <cstdint>
#include <deque>
#include <optional>
#include <utility>

#include "core/detect/requests/finding.h"
#include "core/detect/requests/usual.h"

namespace fettle::core {

struct SlownessFinding : TestFinding {
  double times = 1;  // the expected time, of the newest timings
  /// The end of the newest timing: in the first if it was slow, else in the second.
  Time slow_until, quick_until;
};

class SlownessTest {
 public:
  /// A spell is suspect after kFactor times the usual longest, kLimitMin and kTimingsMin slow
  /// timings.
  static constexpr double kFactor = 4;
  static constexpr Duration kLimitMin = std::chrono::seconds(2);
  static constexpr std::uint32_t kTimingsMin = 5;
  /// After N responses the usual spell is at least this, divided by N: little is known at first.
  static constexpr Duration kUnknownSpell = std::chrono::seconds(150);
  /// Proof takes this long, twice the limit, and the time of the longest recent prompt.
  static constexpr Duration kProofAfter = std::chrono::seconds(30);

  /// `streams`: some of its requests are streams that write.
  void loaded(double requests, bool streams, const Peers<SlownessTest>& peers, Time at);
  /// Its unread prompts may take so long. A healthy node holds up all other work for that time.
  void reads_prompts(double seconds, Time at) { prompts_.add(seconds, at); }
  /// True: it was slow. `slow_factor`: `outlier.latency`.
  bool timed(const Timing& timing, const Peers<SlownessTest>& peers, double slow_factor);
  /// How many times slower than at its lowest load it wrote the tokens of both its newest timings.
  /// It is 1 while users have lost less than kLimitMin by that.
  [[nodiscard]] double writes_slower() const;
  /// A stall has ended. What began before includes that pause, and so shows no slowness.
  void resumed(Time at) { resumed_at_ = at; }
  void forget_spell() { spell_.reset(); }
  /// `responses`: of the node and its peers so far.
  SlownessFinding find(const Peers<SlownessTest>& peers, double responses, double slow_factor,
                       Time now);

 private:
  struct Spell {
    Time began;
    bool of_streams = false;
    double seconds = 0;  // with work
    double debt = 0;     // seconds that quick timings have to make up for
    std::uint32_t slow = 0;
    std::optional<double> limit;  // as in SilenceTest::Pause
  };

  [[nodiscard]] double load_at(Time began) const;
  [[nodiscard]] bool decides(const Timing& timing) const;
  /// Against its time at its lowest load, so for whatever reason.
  [[nodiscard]] double slowdown() const { return unloaded_ > 0 ? took_ / unloaded_ : 1; }

  UsualSpeed usual_{kTimingsMin};
  double requests_ = 0;
  bool streams_ = false;
  double streamed_ = 0;                            // seconds, outside spells
  std::deque<std::pair<Time, double>> loads_;      // each change
  double took_ = 0, expected_ = 0, unloaded_ = 0;  // fading sums of the newest timings
  std::array<double, 2> writing_{1, 1};            // for writes_slower(), the newest first
  std::optional<Spell> spell_;
  Longest longest_;
  Longest prompts_;
  Time newest_;
  Time resumed_at_;
  bool newest_slow_ = false;
};

}  // namespace fettle::core
