#include "core/detect/requests/silence.h"

#include <algorithm>
#include <utility>

#include "base/check.h"

namespace fettle::core {

void SilenceTest::update(const Progress& progress, Time now) {
  const Progress::Unanswered& unanswered = progress.unanswered();
  const bool overtaken = unanswered.overtaken_at &&
                         now - *unanswered.overtaken_at < Progress::kOvertakenWaits &&
                         !FETTLE_MUTANT(judge_overtaken_stops_waiting);
  for (const Progress::Phase phase : Progress::kPhases) {
    Pause& pause = pauses_.at(phase);
    if (pause.limit && !users_.limit) users_.limit = std::max(*pause.limit, users_.longest.at(now));
    const bool waits = progress.waiting(phase) > 0 || (overtaken && phase == Progress::Response);
    follow(pause, waits, progress, progress.at(phase), now);
  }
  follow(users_, progress.waiting() > 0 || overtaken, progress, progress.served_at(), now);
  // What waited in vain shows a pause even if no list of running requests had it.
  const auto at_least = [&](Pause& pause, Duration waited) {
    const Duration seen = progress.watched(std::min(waited, now - pause.progress), now);
    pause.seconds = std::max(pause.seconds, seconds_in(seen));
    pause.in_all = std::max(pause.in_all, pause.seconds);
  };
  at_least(pauses_.front(), std::max(unanswered.longest, unanswered.canaries));
  at_least(users_, unanswered.longest);
  for (const Progress::Phase phase : Progress::kPhases) {
    at_least(pauses_.at(phase), progress.waited(phase));
    at_least(users_, progress.waited(phase));
  }
  updated_ = now;
}

void SilenceTest::follow(Pause& pause, bool waits, const Progress& node, Time progress,
                         Time now) const {
  if (progress > std::exchange(pause.progress, progress)) {
    pause.longest.add(std::min(pause.unexplained(), pause.limit.value_or(pause.seconds)), now);
    pause.limit.reset();
    pause.explained = 0;
  }
  const bool goes_on = waits || node.unanswered().abandoned > 0;
  const double explained = FETTLE_MUTANT(judge_long_prompt_is_silence) ? 0 : node.prompt_explains();
  pause.explained = goes_on && !node.reads_no_prompt() ? std::max(pause.explained, explained) : 0;
  const double step = waits ? seconds_in(std::min(now - updated_, Progress::kPollGapMax)) : 0;
  const double since_progress = seconds_in(now - progress);
  pause.seconds = goes_on ? std::min(pause.seconds + step, since_progress) : 0;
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
  bool unusual = false, still_waits = false;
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
    const double learned = std::max(usual_at(*this), most_peers_reach(peers, usual_at).value_or(0));
    const double unknown = seconds_in(kUnknownPause) / (responses + 1);
    const double usual = FETTLE_MUTANT(judge_no_usual_pause) ? 0 : std::max(learned, unknown);
    const double limit =
        std::max(seconds_in(least), usual * (kFactor + (kFactorOfOne / std::max(weight, 1.0))));
    const double low_limit =
        std::max({seconds_in(least), seconds_in(kDoubtAfter),
                  kFactor * std::max(learned, std::min(unknown, seconds_in(kUnknownPauseMax)))});
    const double seconds = pause.unexplained();
    unusual = unusual || seconds >= low_limit;
    still_waits = still_waits || std::min(seconds, seconds_in(progress.waited(phase))) >= low_limit;
    const double in_force = unanswered.overtaken_at ? std::min(limit, low_limit) : limit;
    if (unanswered.overtaken_at) pause.limit = 0;
    if (pause.seconds >= seconds_in(kDoubtAfter)) found.level = TestFinding::Doubt;
    if (seconds >= in_force && weight >= 2) {
      pause.limit = pause.limit.value_or(limit);
      const bool proven = seconds >= 2 * in_force && pause.in_all >= seconds_in(kProofAfter) &&
                          now - any_progress >= kProofAfter;
      found.level = proven ? TestFinding::Proof : TestFinding::Suspect;
    }
    // The peers' requests may have come later, so a part of this pause is enough there.
    const bool shared = theirs && *theirs >= std::max(limit / 2, pause.seconds / 4);
    found.common = !theirs || (shared && !FETTLE_MUTANT(judge_shared_silence_counts));
    if (std::pair(found.level, !found.common) > std::pair(worst.level, !worst.common))
      worst = found;
  }
  worst.unusual = unusual;
  worst.still_waits = still_waits;
  return worst;
}

}  // namespace fettle::core
