#include "core/detect/requests/silence.h"

#include <algorithm>
#include <utility>

#include "base/check.h"
#include "core/detect/signals.h"

namespace fettle::core {

void SilenceTest::update(const Progress& progress, Time now) {
  const Progress::Unanswered& unanswered = progress.unanswered();
  // Requests that have left a stall would still wait.
  const bool left = pauses_.front().stalled && unanswered.abandoned > 0 &&
                    !FETTLE_MUTANT(judge_overtaken_stops_waiting);
  for (const Progress::Phase phase : Progress::kPhases) {
    Pause& pause = pauses_.at(phase);
    if (left && pause.seconds > 0) pause.limit = 0;
    if (pause.limit && !users_.limit) users_.limit = std::max(*pause.limit, users_.longest.at(now));
    const bool waits = progress.waiting(phase) > 0 || (left && phase == Progress::Response);
    follow(pause, waits, progress, progress.at(phase), now);
  }
  follow(users_, progress.waiting() > 0 || left, progress, progress.served_at(), now);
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
    pause.stalled = false;
  }
  const bool goes_on = waits || node.unanswered().abandoned > 0;
  const Duration waited =
      std::max(node.waited(Progress::Response), node.waited(Progress::NextToken));
  // The first second of a prompt is a part of the usual pause.
  const double prompt =
      node.prompt_time(std::max(node.at(Progress::Response), now - waited) + Progress::kTogether) -
      seconds_in(kDoubtAfter);
  pause.explained = goes_on ? std::max(pause.explained, prompt) : 0;
  pause.stalled = pause.stalled && goes_on;
  const double step = waits ? seconds_in(std::min(now - updated_, Progress::kPollGapMax)) : 0;
  const double since_progress = seconds_in(now - progress);
  pause.seconds = goes_on ? std::min(pause.seconds + step, since_progress) : 0;
  pause.in_all = std::min(pause.in_all + step, since_progress);
}

void SilenceTest::probed(const Sample& sample, Outcome counted, const Progress& progress) {
  const Time at = sample.at + sample.latency;
  const auto prepares = sample.readings.find(kPreparing);
  if (prepares != sample.readings.end()) prepares_ = prepares->second == Value(true);
  if (sample.from != From::Turn || sample.canary) return;
  counters_at_ = counted == Outcome::NoProgress ? std::min(counters_at_, at) : kNever;
  // The other ranks go on, so the node has no pause.
  rank_stands_ = sample.ranks.size() > 1 && counters_at_ != kNever &&
                 seconds_in(at - counters_at_) >= progress.prompt_time(at, PromptTime::kChunkBytes);
}

/// `sized`: the prompts' sizes are known. Else the engine may always be reading one chunk.
bool SilenceTest::shows_stall(const Progress& node, const Usual& usual, bool sized, bool has_canary,
                              Time now) const {
  if (prepares_ && !FETTLE_MUTANT(judge_compilation_is_a_stall)) return false;
  const auto reads = [&](Time had, std::uint64_t bytes_max = UINT64_MAX) {
    return sized ? node.prompt_time(had, bytes_max) : node.prompts().one_step(node.batches());
  };
  const auto stood = [&](Time since, Time until) {
    return since < until ? seconds_in(node.watched(until - since, until)) : -1;
  };
  const auto lasts = [&](Time since, double least) {
    return stood(since, now) >= least && stood(since, now) >= reads(since + Progress::kTogether);
  };
  const Pause& pause = pauses_.front();
  const double second = seconds_in(kDoubtAfter), still = seconds_in(Signals::kStill);
  const Time said = std::min(verdict_at_, counters_at_);
  if (rank_stands_ || (said > pause.progress && pause.seconds >= still && lasts(said, 0)))
    return true;

  // Counters that stand. Gauges may be stale, so a token that is due and a canary are work too.
  const Progress::Engine& engine = node.engine();
  const std::uint64_t one_step = node.batches() ? PromptTime::kChunkBytes : UINT64_MAX;
  const double step = std::max(second, kFactor * usual.at(Progress::NextToken));
  const Time next = node.due_since(Progress::NextToken);
  const Time first = node.due_since(Progress::FirstToken);
  if (const Time due = std::min(next, first); due != kNever) {
    const double prompts = reads(std::max(engine.moved, due + Progress::kTogether), one_step);
    if (stood(std::max(engine.moved, due), engine.read) >= std::max(step, prompts)) return true;
  } else if (engine.counters.requests() > 0 || has_canary || FETTLE_MUTANT(judge_idle_stalls)) {
    const Time since = std::max(engine.moved, now - in_duration(pause.seconds));
    const double least = sized && node.batches() ? step + second : still;
    if (stood(since, engine.read) >= std::max(least, reads(since + in_duration(least), one_step)))
      return true;
  }

  // Tokens that are due. Counters have a second to refute that.
  const bool counts = engine.counters.heartbeat && !FETTLE_MUTANT(judge_counters_refute_nothing);
  if (counts && now - engine.read < kDoubtAfter) return false;
  const double patience = std::max(step, seconds_in(kPatienceMin));
  // The canary's own long prompt may be ahead.
  const double unseen =
      has_canary ? node.prompts().explains(PromptTime::kChunkBytes / 4, node.batches()) : 0;
  return lasts(next, next < pause.progress ? patience : step + (counts ? second : 0)) ||
         lasts(first, std::max({patience, unseen, kFactor * usual.at(Progress::Response)}));
}

SilenceFinding SilenceTest::find(const Progress& progress, const Peers<SilenceTest>& peers,
                                 double responses, const BalancerSetting& setting, bool has_canary,
                                 Time now) {
  const std::optional<double> theirs = most_peers_reach(peers, [](const SilenceTest& peer) {
    return std::ranges::max_element(peer.pauses_, {}, &Pause::seconds)->seconds;
  });
  const double unknown = seconds_in(kUnknownPause) / (responses + 1);
  const double least = seconds_in(setting.outlier.pause);
  Usual learned{}, for_stall{};
  for (const Progress::Phase phase : Progress::kPhases) {
    const auto of = [&](const SilenceTest& node) { return node.pauses_.at(phase).longest.at(now); };
    learned.at(phase) = std::max(of(*this), most_peers_reach(peers, of).value_or(0));
    for_stall.at(phase) = std::max({learned.at(phase), std::min(unknown, 1.0), least / kFactor});
  }
  Pause& any = pauses_.front();
  const bool overdue = (any.seconds > 0 && any.in_all >= seconds_in(setting.hang_after)) ||
                       shows_stall(progress, for_stall, setting.rescues, has_canary, now);
  // While another model or rank works, it lasts only as long as its sign does.
  any.stalled = any.stalled || (overdue && now - any.progress >= kDoubtAfter);
  const bool at_once = any.stalled && setting.rescues;

  const Progress::Unanswered& unanswered = progress.unanswered();
  SilenceFinding worst;
  for (const Progress::Phase phase : Progress::kPhases) {
    Pause& pause = pauses_.at(phase);
    if (pause.seconds == 0) continue;
    SilenceFinding found;
    found.seconds = pause.seconds;
    // If nothing else has moved meanwhile, the requests of all phases stand still.
    found.requests =
        (any.progress <= pause.progress ? progress.waiting() : progress.waiting(phase)) +
        unanswered.abandoned + (unanswered.canaries > Duration{0} ? 1 : 0);
    const double weight =
        double(found.requests) + (progress.heartbeat_stands() ? kHeartbeatWeight : 0);
    const double usual =
        FETTLE_MUTANT(judge_no_usual_pause) ? 0 : std::max(learned.at(phase), unknown);
    const double limit =
        std::max(least, usual * (kFactor + (kFactorOfOne / std::max(weight, 1.0))));
    if (pause.seconds >= seconds_in(kDoubtAfter)) found.level = TestFinding::Doubt;
    if (at_once || (pause.unexplained() >= limit && weight >= 2)) {
      pause.limit = pause.limit.value_or(limit);
      const bool proven = (at_once || pause.unexplained() >= 2 * limit) &&
                          pause.in_all >= seconds_in(kProofAfter) &&
                          now - any.progress >= kProofAfter;
      found.level = proven ? TestFinding::Proof : TestFinding::Suspect;
    }
    // The peers' requests may have come later, so a part of this pause is enough there.
    const bool shared = theirs && *theirs >= std::max(limit / 2, pause.seconds / 4);
    found.common = !theirs || (shared && !FETTLE_MUTANT(judge_shared_silence_counts));
    if (std::pair(found.level, !found.common) > std::pair(worst.level, !worst.common))
      worst = found;
  }
  worst.stalled = any.stalled;
  worst.overdue = overdue;
  return worst;
}

}  // namespace fettle::core
