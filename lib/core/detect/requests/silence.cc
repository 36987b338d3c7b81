#include "core/detect/requests/silence.h"

#include <algorithm>
#include <utility>

#include "base/check.h"

namespace fettle::core {

void Silence::update(const RequestTable& table, Time now) {
  for (std::size_t i = 0; i < kPhases.size(); ++i) {
    const Phase phase = kPhases.at(i);
    follow(pauses_.at(i), table, table.waiting(phase) > 0, table.progress_at(phase), now);
  }
  users_.limit = pauses_.front().limit ? pauses_.front().limit : pauses_.back().limit;
  follow(users_, table, table.waiting() > 0, table.served_at(), now);
  // Without a list of running requests, a client that gives up shows how long it has waited.
  for (Pause* pause : {&pauses_.front(), &users_}) {
    const Duration waited = std::min(table.longest_abandoned(), now - pause->progress);
    pause->seconds = std::max(pause->seconds, seconds_in(waited));
  }
  pauses_.front().seconds = std::max(pauses_.front().seconds, seconds_in(table.canary_waited()));
  updated_ = now;
}

void Silence::follow(Pause& pause, const RequestTable& table, bool waits, Time progress,
                     Time now) const {
  const bool moved = progress > std::exchange(pause.progress, progress);
  if (moved) pause.longest.add(std::min(pause.seconds, pause.limit.value_or(pause.seconds)), now);
  if (waits) pause.seconds += seconds_in(std::min(now - updated_, kStepMax));
  if (!waits && table.abandoned() == 0) pause.seconds = 0;
  pause.seconds = std::min(pause.seconds, seconds_in(now - progress));
  if (moved) pause.limit.reset();
}

SilenceFinding Silence::find(const RequestTable& table, Others peers, double seen, Duration least,
                             Time now) {
  SilenceFinding worst;
  for (std::size_t i = 0; i < kPhases.size(); ++i) {
    Pause& pause = pauses_.at(i);
    if (pause.seconds == 0) continue;
    // Behind a stream that stands, all else stands too.
    const bool all = pauses_.front().progress <= pause.progress;
    SilenceFinding found;
    found.requests = (all ? table.waiting() : table.waiting(kPhases.at(i))) + table.abandoned();
    found.seconds = pause.seconds;
    const auto weight = double(found.requests + (table.canary_waited() > Duration{0} ? 1 : 0) +
                               (table.heartbeat_stands() ? kHeartbeatWeight : 0));
    const auto usual_at = [&](const Silence& node) { return node.pauses_.at(i).longest.at(now); };
    const double usual =
        FETTLE_MUTANT(judge_no_usual_pause)
            ? 0
            : std::max({usual_at(*this), most_peers_reach(peers, usual_at).value_or(0),
                        seconds_in(kUnknownPause) / (seen + 1)});
    const double factor = kFactor + (kFactorOfOne / std::max(weight, 1.0));
    const double limit = std::max(seconds_in(least), usual * factor);
    if (pause.seconds >= seconds_in(kDoubtAfter)) found.level = TestFinding::Doubt;
    if (pause.seconds >= limit && weight >= 2) {
      pause.limit = pause.limit.value_or(limit);
      const bool proven = pause.seconds >= 2 * limit &&
                          now - table.progress_at(Phase::Response) >= kProofAfter &&
                          pause.seconds >= seconds_in(kProofAfter);
      found.level = proven ? TestFinding::Proof : TestFinding::Suspect;
    }
    // A peer has it too if it has paused for a good part of the limit, in any phase.
    const std::optional<double> theirs = most_peers_reach(peers, [](const Silence& peer) {
      return std::ranges::max(peer.pauses_, {}, &Pause::seconds).seconds;
    });
    found.common = !theirs || (*theirs * 2 >= std::max(limit, pause.seconds / 2) &&
                               !FETTLE_MUTANT(judge_shared_silence_counts));
    if (std::pair(found.level, !found.common) > std::pair(worst.level, !worst.common))
      worst = found;
  }
  return worst;
}

}  // namespace fettle::core
