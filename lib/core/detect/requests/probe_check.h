// ProbeCheck: probes fail at a node; what do users' requests say of that? It makes
// ServerView::evidence, by which the group tells a busy node from a dead one, and lifts its limits
// for a dead one. Pure; it has no clock.
#pragma once

#include <map>
#include <string>

#include "core/detect/requests/silence.h"

namespace fettle::core {

class ProbeCheck {
 public:
  /// A response speaks for so long while no request waits.
  static constexpr Duration kSpeaksFor = std::chrono::seconds(30);
  /// A probe that has had no result for so long is not sent from here any more.
  static constexpr Duration kProbeGoneAfter = std::chrono::minutes(5);

  /// A probe of this host, or under the empty name the cause of the verdict. True: it is the first
  /// that fails, or the node has died since.
  bool probed(const std::string& probe, Outcome counted, Time at);
  /// A probe fails there, or its verdict is bad.
  [[nodiscard]] bool fail() const { return !failing_.empty(); }

  /// `peer_served_at`: the newest progress of a user's response at any peer.
  Evidence evidence(const WorkRecord& node, const SilenceTest& silence,
                    const Peers<SilenceTest>& peers, Time peer_served_at, Time now);
  /// ServerView::queue_moves, at a node whose evidence is Answers.
  [[nodiscard]] bool queue_moves(const Progress::Newest& newest) const {
    return newest.served_late >= std::max(since_, newest.served - kSpeaksFor) &&
           (!refuses_ || newest.served_began >= since_);
  }

 private:
  std::map<std::string, Time> failing_;  // by probe: its newest failure
  Time since_;
  bool refuses_ = false;  // connections are refused or reset
  Time busy_at_;          // it last had requests, in a pause that load explains
};

}  // namespace fettle::core
