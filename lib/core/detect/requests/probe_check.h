// Probes fail at a node; what do users' requests say of that? These functions make
// ServerView::evidence, by which the cluster tells a busy node from a dead one, and lifts its
// limits for a dead one. They only read the node's record.
#pragma once

#include "core/detect/requests/silence.h"
#include "core/model/server_view.h"

namespace fettle::core {

/// The beginning of the failures that this host's probes and the cluster's verdict show now.
struct FailureOnset {
  Time at = kNever;      // kNever: there are none
  bool refuses = false;  // connections are refused or reset, and `at` is the first time
};
[[nodiscard]] FailureOnset failure_onset(const WorkRecord& node);

/// `peer_served_at`: the newest progress of a user's response at any peer.
[[nodiscard]] Evidence evidence_at(const WorkRecord& node, const SilenceTest& silence,
                                   const Peers<SilenceTest>& peers, Time peer_served_at, Time now);
/// ServerView::queue_moves, at a node whose evidence is Answers.
[[nodiscard]] bool queue_moves_at(const WorkRecord& node);

}  // namespace fettle::core
