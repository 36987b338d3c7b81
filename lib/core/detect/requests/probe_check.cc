#include "core/detect/requests/probe_check.h"

#include <algorithm>

#include "base/check.h"

namespace fettle::core {
namespace {

/// Load explains a pause that most peers have too, but not that nobody is served at all.
double seconds_that_load_explains(const SilenceTest::Pause& pause, const Peers<SilenceTest>& peers,
                                  Time peer_served_at, Time now) {
  const double theirs =
      most_peers_reach(peers, [now](const SilenceTest& peer) {
        return std::max(peer.for_users().seconds, peer.for_users().longest.at(now));
      }).value_or(0);
  const bool peers_serve = now - peer_served_at < 2 * ProbeCheck::kSpeaksFor;
  const double usual = std::max(pause.longest.at(now), peers_serve ? theirs : 0);
  return pause.explained + std::clamp(ProbeCheck::kPauses * usual,
                                      seconds_in(SilenceTest::kPatienceMin),
                                      seconds_in(ProbeCheck::kPatienceMax));
}

}  // namespace

bool ProbeCheck::probed(const std::string& probe, Outcome counted, Time at) {
  if (counted == Outcome::CannotProbe) return false;
  if (counted == Outcome::Pass || counted == Outcome::Nothing) {
    failing_.erase(probe);
    end_if_over();
    return false;
  }
  failing_[probe] = at;
  return begin(counted, at);
}

void ProbeCheck::judged(std::optional<Outcome> cause, Time at) {
  bad_verdict_ = cause.has_value();
  if (cause) begin(*cause, at);
  end_if_over();
}

bool ProbeCheck::begin(Outcome outcome, Time at) {
  if (since_ && (refuses_ || !is_death(outcome))) return false;
  since_ = at;
  refuses_ = is_death(outcome);
  return true;
}

void ProbeCheck::end_if_over() {
  if (failing_.empty() && !bad_verdict_) since_.reset();
}

Evidence ProbeCheck::evidence(const Progress& progress, const SilenceTest& silence,
                              const Peers<SilenceTest>& peers, Time peer_served_at, Time now) {
  std::erase_if(failing_,
                [now](const auto& probe) { return now - probe.second > kProbeGoneAfter; });
  end_if_over();
  if (!since_) return Evidence::None;
  const SilenceTest::Pause& pause = silence.for_users();
  const double patience = seconds_that_load_explains(pause, peers, peer_served_at, now);
  const Duration ago =
      progress.served_at() == Time{} ? Duration::max() : now - progress.served_at();
  // Requests that a trial has excused make no pause, but the node is still busy with them.
  const bool has_work = pause.seconds > 0 || progress.running() > 0;
  // Its probes need time to pass again once a queue is gone, also if all its clients have left.
  const Duration quiet = has_work ? ago : std::min(ago, now - busy_at_);
  const bool in_time =
      ago < kPatienceMax && (has_work || quiet < kSpeaksFor) && pause.seconds < patience;
  const bool usual_pause = in_time && (pause.seconds > 0 || seconds_in(quiet) < patience);
  if (has_work) busy_at_ = usual_pause ? now : Time{};
  const bool broke = progress.broke_at() >= *since_;
  const bool served_new = progress.served_began() >= *since_;
  // A server that stops politely still finishes its responses.
  if (in_time && progress.served_at() >= *since_ && (served_new || !(refuses_ && broke)))
    return Evidence::Answers;
  if (broke && (!served_new || progress.broke_at() > progress.served_at())) return Evidence::Fails;
  if (usual_pause && !refuses_ && !FETTLE_MUTANT(judge_no_pause_explained))
    return Evidence::Answers;
  const bool peer_served = seconds_in(now - peer_served_at) < pause.seconds;
  return progress.waiting() > 0 && peer_served && pause.seconds >= patience ? Evidence::Waits
                                                                            : Evidence::None;
}

}  // namespace fettle::core
