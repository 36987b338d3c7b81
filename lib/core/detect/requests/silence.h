// The test for silence: have a node's requests made no progress for far longer than they usually
// do? Only time in which a request waits counts. Each phase has its own usual pause: the longest of
// late, at this node or at most peers. The more requests stand still, the lower the limit. Pure.
//
// What a long prompt explains of a pause (prompt_time.h) is neither tested nor learned. Silence
// only diverts, for a healthy engine is often silent. All else needs a stall: no work where it is
// due.
//
// The next pause exceeds the longest of N with a chance of 1 in N + 1, and the limit is at least
// twice that. `./dev sim --profile traffic` measures how often a healthy node reaches it.
#pragma once

#include <algorithm>
#include <array>
#include <cstdint>

#include "core/detect/requests/finding.h"
#include "core/detect/requests/progress.h"

namespace fettle::core {

struct SilenceFinding : TestFinding {
  std::uint64_t requests = 0;  // that stand still or were given up; a canary that timed out is one
  double seconds = 0;
  bool stalled = false;  // since the last progress
  bool overdue = false;  // and the sign of it is still there
};

class SilenceTest {
 public:
  /// The limit is (kFactor + kFactorOfOne / requests) times the usual pause.
  static constexpr double kFactor = 2, kFactorOfOne = 8;
  /// A heartbeat that stands counts as so many requests.
  static constexpr double kHeartbeatWeight = 8;
  /// After N responses the usual pause is at least this, divided by N: little is known at first.
  static constexpr Duration kUnknownPause = std::chrono::seconds(15);
  static constexpr Duration kDoubtAfter = std::chrono::seconds(1);
  /// Load, or work that this load balancer does not see, may keep any request waiting for so long.
  static constexpr Duration kPatienceMin = std::chrono::seconds(5);
  /// Proof takes this long, and twice the limit.
  static constexpr Duration kProofAfter = std::chrono::seconds(20);

  /// One kind of pause.
  struct Pause {
    double seconds = 0;    // the present one, since Progress::excuse()
    double in_all = 0;     // the same, with the time before that
    double explained = 0;  // the seconds of it that a long prompt may take
    Time progress;
    Longest longest;
    /// It has reached this limit. It is learned as no longer, or one hang would make the node
    /// patient. Zero: requests left in a stall, so it is not learned at all.
    std::optional<double> limit;
    bool stalled = false;

    [[nodiscard]] double unexplained() const { return std::max(seconds - explained, 0.0); }
  };

  /// To be called whenever `progress` shows what waits, and for all nodes before find().
  void update(const Progress& progress, Time now);
  /// Any probe of this host.
  void probed(const Sample& sample, Outcome counted, const Progress& progress);
  /// The verdict's cause is, or is not, that the node makes no progress.
  void judged(bool no_progress, Time at) {
    verdict_at_ = no_progress ? std::min(verdict_at_, at) : kNever;
  }
  /// `responses`: of the node and its peers so far. `has_canary`: a canary will give the engine
  /// work.
  SilenceFinding find(const Progress& progress, const Peers<SilenceTest>& peers, double responses,
                      const BalancerSetting& setting, bool has_canary, Time now);
  /// The pause in what users receive, whatever the phase. Counters and canaries do not end it.
  [[nodiscard]] const Pause& for_users() const { return users_; }

 private:
  using Usual = std::array<double, Progress::kPhases.size()>;  // seconds, by phase

  void follow(Pause& pause, bool waits, const Progress& node, Time progress, Time now) const;
  [[nodiscard]] bool shows_stall(const Progress& node, const Usual& usual, bool sized,
                                 bool has_canary, Time now) const;

  std::array<Pause, Progress::kPhases.size()> pauses_;
  Pause users_;
  Time updated_;
  Time verdict_at_ = kNever, counters_at_ = kNever;  // since when they say NoProgress
  bool rank_stands_ = false;
  bool prepares_ = false;  // it compiles, or loads a model
};

}  // namespace fettle::core
