// The test for silence: have a node's requests made no progress for far longer than they usually
// do? Only time in which a request waits counts. Each phase has its own usual pause: the longest of
// late, at this node or at most peers. The more requests stand still, the lower the limit. Pure.
//
// The next pause exceeds the longest of N with a chance of 1 in N + 1, and the limit is at least
// twice that. `./dev sim --profile traffic` measures how often a healthy node reaches it.
#pragma once

#include <array>
#include <cstdint>
#include <span>

#include "core/detect/requests/finding.h"
#include "core/detect/requests/request_table.h"

namespace fettle::core {

struct SilenceFinding : TestFinding {
  std::uint64_t requests = 0;  // that stand still, or were given up
  double seconds = 0;
};

class Silence {
 public:
  /// The limit is (kFactor + kFactorOfOne / requests) times the usual pause.
  static constexpr double kFactor = 2, kFactorOfOne = 8;
  /// A heartbeat that stands counts as so many requests.
  static constexpr std::uint64_t kHeartbeatWeight = 8;
  /// The engine's counters are read after this long.
  static constexpr Duration kDoubtAfter = std::chrono::seconds(1);
  /// Proof takes this long, and twice the limit.
  static constexpr Duration kProofAfter = std::chrono::seconds(20);
  /// Of a longer time between two updates, the rest may be a pause of this host.
  static constexpr Duration kStepMax = std::chrono::seconds(2);
  /// Until N requests were served, the usual pause is at least this, divided by N.
  static constexpr Duration kUnknownPause = std::chrono::seconds(15);

  /// One kind of pause.
  struct Pause {
    double seconds = 0;  // the present one
    Longest longest;
    Time progress;
    /// A longer pause is learned as this long, so that one hang does not make the node patient.
    std::optional<double> limit;
  };
  using Others = std::span<const Silence* const>;

  /// To be called for all nodes, whenever their tables show what waits; then find().
  void update(const RequestTable& table, Time now);
  /// `seen`: the requests that the node and its peers have served. `least`: `outlier.pause`.
  SilenceFinding find(const RequestTable& table, Others peers, double seen, Duration least,
                      Time now);
  /// The pause in what users receive, whatever the phase. Counters and canaries do not end it.
  [[nodiscard]] const Pause& for_users() const { return users_; }

 private:
  void follow(Pause& pause, const RequestTable& table, bool waits, Time progress, Time now) const;

  std::array<Pause, kPhases.size()> pauses_;
  Pause users_;
  Time updated_;
};

}  // namespace fettle::core
