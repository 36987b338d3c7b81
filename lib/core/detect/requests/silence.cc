#include "core/detect/requests/silence.h"

#include <algorithm>
#include <utility>

#include "base/check.h"

namespace fettle::core {

void SilenceTest::update(const Progress& progress, Time now) {
  const Progress::Unanswered& unanswered = progress.unanswered();
  const bool abandoned = unanswered.abandoned > 0;
  for (const Progress::Phase phase : Progress::kPhases) {
    Pause& pause = pauses_.at(phase);
    if (pause.limit && !users_.limit) users_.limit = std::max(*pause.limit, users_.longest.at(now));
    follow(pause, progress.waiting(phase) > 0, abandoned, progress.at(phase), now);
  }
  follow(users_, progress.waiting() > 0, abandoned, progress.served_at(), now);
  // What waited in vain shows a pause even if no list of running requests had it.
  const auto at_least = [now](Pause& pause, Duration waited) {
    pause.seconds = std::max(pause.seconds, seconds_in(std::min(waited, now - pause.progress)));
    pause.in_all = std::max(pause.in_all, pause.seconds);
  };
  at_least(pauses_.front(), std::max(unanswered.longest, unanswered.canaries));
  at_least(users_, unanswered.longest);
  updated_ = now;
}

void SilenceTest::follow(Pause& pause, bool waits, bool abandoned, Time progress, Time now) const {
  // Of a longer time between two updates, the rest may be a pause of this host.
  constexpr Duration kStepMax = std::chrono::seconds(2);
  if (progress > std::exchange(pause.progress, progress)) {
    pause.longest.add(std::min(pause.seconds, pause.limit.value_or(pause.seconds)), now);
    pause.limit.reset();
  }
  const double step = waits ? seconds_in(std::min(now - updated_, kStepMax)) : 0;
  const double since_progress = seconds_in(now - progress);
  pause.seconds = waits || abandoned ? std::min(pause.seconds + step, since_progress) : 0;
  pause.in_all = std::min(pause.in_all + step, since_progress);
}

SilenceFinding SilenceTest::find(const Progress& progress, const Peers<SilenceTest>& peers,
                                 double responses, Duration least, Time now) {
  const std::optional<double> theirs = most_peers_reach(peers, [](const SilenceTest& peer) {
    return std::ranges::max_element(peer.pauses_, {}, &Pause::seconds)->seconds;
  });
  const Progress::Unanswered& unanswered = progress.unanswered();
  const Time any_progress = progress.at(Progress::Response);
  SilenceFinding worst;
  for (const Progress::Phase phase : Progress::kPhases) {
    Pause& pause = pauses_.at(phase);
    if (pause.seconds == 0) continue;
    SilenceFinding found;
    found.seconds = pause.seconds;
    // If nothing else has moved meanwhile, the requests of all phases stand still.
    found.requests =
        (any_progress <= pause.progress ? progress.waiting() : progress.waiting(phase)) +
        unanswered.abandoned + (unanswered.canaries > Duration{0} ? 1 : 0);
    const double weight =
        double(found.requests) + (progress.heartbeat_stands() ? kHeartbeatWeight : 0);
    const auto usual_at = [&](const SilenceTest& node) {
      return node.pauses_.at(phase).longest.at(now);
    };
    double usual = std::max({usual_at(*this), most_peers_reach(peers, usual_at).value_or(0),
                             seconds_in(kUnknownPause) / (responses + 1)});
    if (FETTLE_MUTANT(judge_no_usual_pause)) usual = 0;
    const double limit =
        std::max(seconds_in(least), usual * (kFactor + (kFactorOfOne / std::max(weight, 1.0))));
    if (pause.seconds >= seconds_in(kDoubtAfter)) found.level = TestFinding::Doubt;
    if (pause.seconds >= limit && weight >= 2) {
      pause.limit = pause.limit.value_or(limit);
      const bool proven = pause.seconds >= 2 * limit && pause.in_all >= seconds_in(kProofAfter) &&
                          now - any_progress >= kProofAfter;
      found.level = proven ? TestFinding::Proof : TestFinding::Suspect;
    }
    // The peers' requests may have come later, so a part of this pause is enough there.
    const bool shared = theirs && *theirs >= std::max(limit / 2, pause.seconds / 4);
    found.common = !theirs || (shared && !FETTLE_MUTANT(judge_shared_silence_counts));
    if (std::pair(found.level, !found.common) > std::pair(worst.level, !worst.common))
      worst = found;
  }
  return worst;
}

}  // namespace fettle::core
