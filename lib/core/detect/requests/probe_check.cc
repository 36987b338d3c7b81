#include "core/detect/requests/probe_check.h"

#include <algorithm>

namespace fettle::core {
namespace {

/// A response speaks for its node for so long while no request waits.
constexpr Duration kResponseSpeaksFor = std::chrono::seconds(30);

/// The engine has just shown work, and no stream has stopped. So its slots may all be writing long
/// unstreamed responses.
bool works_silently(const Progress& progress, const SilenceTest& silence, Time now) {
  const Progress::Waits& waits = progress.waits();
  const Time worked = progress.newest().engine;
  if (worked == Time{} || (waits.begun && waits.streams > 0)) return false;
  return seconds_in(now - worked) <
         std::max(kAnyWaitSeconds, 2 * silence.in_work().longest.at(now));
}

}  // namespace

FailureOnset failure_onset(const WorkRecord& node) {
  Time failed = kNever, died = kNever;
  const auto add = [&](const FailureStreak& failures) {
    failed = std::min(failed, failures.since);
    if (is_death(failures.outcome)) died = std::min(died, failures.alike_since);
  };
  for (const auto& [probe, failures] : node.probes.failing) add(failures);
  if (node.balancer.verdicts) add(*node.balancer.verdicts);
  return {died == kNever ? failed : died, died != kNever};
}

bool queue_moves_at(const WorkRecord& node) {
  const Progress::Newest& newest = node.balancer.progress.newest();
  const auto [since, refuses] = failure_onset(node);
  return newest.served_late >= std::max(since, newest.served - kResponseSpeaksFor) &&
         (!refuses || newest.served_began >= since);
}

Evidence evidence_at(const WorkRecord& node, const SilenceTest& silence,
                     const Peers<SilenceTest>& peers, Time peer_served_at, Time now) {
  const auto [since, refuses] = failure_onset(node);
  if (since == kNever) return Evidence::None;
  const Progress& progress = node.balancer.progress;
  // Load explains a pause that most peers have too, but not that nobody is served at all.
  const std::optional<double> theirs = most_peers_reach(peers, [now](const SilenceTest& peer) {
    return std::max(peer.for_users().seconds, peer.for_users().longest.at(now));
  });
  const bool peers_serve = now - peer_served_at < 2 * kResponseSpeaksFor;
  const SilenceTest::Pause& pause = silence.for_users();
  const double usual = std::max(pause.longest.at(now), peers_serve ? theirs.value_or(0) : 0);
  constexpr double kPauses = 5;
  const double patience = pause.explained + std::clamp(kPauses * usual, kAnyWaitSeconds,
                                                       seconds_in(kHangsAfterNoProgress));
  const Progress::Newest& newest = progress.newest();
  const Duration ago = newest.served == Time{} ? Duration::max() : now - newest.served;
  // Requests that a trial has excused make no pause, but the node is still busy with them.
  // A stream that stopped and was saved is no work that could explain a silence.
  const Progress::Unanswered& left = progress.unanswered();
  const bool all_moved = left.abandoned > 0 && left.abandoned == left.moved_streams;
  const bool has_work = (pause.seconds > 0 && !all_moved) || progress.running() > 0;
  // Its probes need time to pass again once a queue is gone, also if all its clients have left.
  const Duration quiet = has_work || all_moved ? ago : std::min(ago, now - newest.ran);
  const bool is_stuck = node.is_stuck();
  const bool in_time = ago < (is_stuck ? kResponseSpeaksFor : kHangsAfterNoProgress) &&
                       (has_work || quiet < kResponseSpeaksFor) && pause.seconds < patience;
  const bool usual_pause =
      in_time && !is_stuck && (pause.seconds > 0 || seconds_in(quiet) < patience);
  const bool broke = newest.broke >= since;
  const bool served_new = newest.served_began >= since;
  // A server that stops politely still finishes its responses.
  if (in_time && newest.served >= since && (served_new || !(refuses && broke)))
    return Evidence::Answers;
  if (broke && (!served_new || newest.broke > newest.served)) return Evidence::Fails;
  if (usual_pause && !refuses) return Evidence::Answers;
  if (works_silently(progress, silence, now)) return Evidence::None;
  const bool peer_served = seconds_in(now - peer_served_at) < pause.seconds;
  return progress.waits().requests > 0 && peer_served && pause.seconds >= patience ? Evidence::Waits
                                                                                   : Evidence::None;
}

}  // namespace fettle::core
