#include "core/detect/requests/silence.h"

#include <utility>

#include "core/detect/activity/assess.h"

namespace fettle::core {

void SilenceTest::update(const WorkRecord& record, Time now) {
  const Progress& node = record.balancer.progress;
  const Progress::Waits& waits = node.waits();
  const Progress::Unanswered& unanswered = node.unanswered();
  const Progress::Newest& newest = node.newest();
  // Requests that have left a stall would still wait.
  const bool left = record.assessment.requests_stall == newest.work && unanswered.abandoned > 0;
  const Time silent = std::max(newest.work, now - waits.longest) + Progress::kTogether;
  // The first second of a prompt is a part of the usual pause.
  const double prompt = node.prompt_time(node.unread_bytes(silent)) - seconds_in(kDoubtAfter);
  const double step =
      seconds_in(std::min(now - std::exchange(updated_, now), Progress::kPollGapMax));
  // `waited` shows a pause even if no list of running requests had it.
  const auto follow = [&](Pause& pause, bool waiting, Time progress, Duration waited) {
    if (progress > std::exchange(pause.progress, progress)) {
      pause.longest.add(std::min(pause.unexplained(), limit_), now);
      pause.explained = 0;
    }
    const bool goes_on = waiting || unanswered.abandoned > 0;
    const double more = std::min(pause.seconds + (waiting ? step : 0), seconds_in(now - progress));
    pause.explained = goes_on ? std::max(pause.explained, prompt) : 0;
    pause.seconds =
        std::max(goes_on ? more : 0, node.watched(std::max(progress, now - waited), now));
  };
  const double longest = std::max(work_.seconds, streams_.seconds);
  const Duration waited = std::max(waits.longest, unanswered.longest);
  follow(work_, waits.requests > 0 || left, newest.work, std::max(waited, unanswered.canaries));
  if (waits.requests > 0 || left) count_wait(step, now);
  in_all_ = std::max(std::min(in_all_, seconds_in(now - newest.work)), work_.seconds);
  follow(users_, waits.requests > 0 || left, newest.served, waited);
  // Neither a canary nor the engine's counters show that the tokens of a stream reach its client.
  const Time streamed =
      std::max({streams_.progress, newest.streamed, waits.begun ? Time{} : newest.engine});
  follow(streams_, waits.streams > 0, streamed, Duration{0});
  if (left || std::max(work_.seconds, streams_.seconds) < longest) limit_ = left ? 0 : HUGE_VAL;
}

/// Adds a wait of `seconds` to `in_all_`, without the part that it shares with earlier waits.
void SilenceTest::count_wait(double seconds, Time until) {
  if (until > counted_until_)
    in_all_ += std::min(seconds, seconds_in(until - std::exchange(counted_until_, until)));
}

void SilenceTest::probed(const Sample& sample, Outcome counted, const Progress& node) {
  const Time at = sample.at + sample.latency;
  if (sample.canary && counted == Outcome::Nothing) rested_at_ = at;
  if (sample.canary && counted == Outcome::Timeout && sample.at > node.newest().work)
    count_wait(seconds_in(sample.latency), at);
  if (sample.from != From::Turn || sample.canary) return;
  readable_ = EngineCounters::of(sample).heartbeat.has_value();
  if (!sample.step.silent) counters_due_ = kNever;
}

/// `step`: twice the usual pause of streams. `sized`: the prompts' sizes are known. Else the engine
/// may always be reading one chunk.
bool SilenceTest::is_overdue(const WorkRecord& record, double step, bool sized, bool canary,
                             Time now) const {
  const Progress& node = record.balancer.progress;
  const double chunk = sized ? 0 : node.prompt_time(std::nullopt);
  const auto lasts = [&](Time since, double least) {
    const double seconds = node.watched(since, now);
    return seconds >= std::max(least, chunk) &&
           seconds >= node.prompt_time(node.unread_bytes(since + Progress::kTogether));
  };
  const double second = seconds_in(kDoubtAfter), still = seconds_in(kStallsAfter);

  // A stall that this host or the cluster has found. Beside one rank the others go on, so the node
  // has no pause then.
  Time found = record.probes.stall_since();
  if (node.counters().has_rank_still_for(kStallsAfter) &&
      node.watched(found, node.counters().responded_at()) >= node.step_time(now))
    return true;
  const std::optional<FailureStreak>& verdicts = record.balancer.verdicts;
  if (verdicts && verdicts->outcome == Outcome::NoProgress)
    found = std::min(found, verdicts->alike_since);
  if (found > work_.progress && work_.seconds >= still && lasts(found, 0)) return true;

  // Counters that stand. Gauges may be stale, so a token that is due and a canary are work too.
  const Progress::Waits& waits = node.waits();
  const Time moved = node.counters().changed_at(), read = node.counters().responded_at();
  if (const Time due = std::min(waits.first_token, waits.next_token); due != kNever) {
    const double prompts = node.step_time(std::max(moved, due + Progress::kTogether));
    if (node.watched(std::max(moved, due), read) >= std::max({step, prompts, chunk})) return true;
  } else if (node.counters().newest().requests() > 0 || canary) {
    const Time since = std::max(moved, now - in_duration(work_.seconds));
    const double least = sized && node.batches() ? step + second : std::max(still, chunk);
    const double seconds = node.watched(since, read);
    if (seconds >= least && seconds >= node.step_time(since + in_duration(least))) return true;
  }

  // Tokens that are due. Counters have a second to refute that.
  const bool counts = node.counters().newest().heartbeat.has_value();
  if (counts && now - read < kDoubtAfter) return false;
  const double patience = std::max(step, kPatienceSeconds);
  // The canary's own long prompt may be ahead.
  const double unseen = canary ? node.prompt_time(PromptTime::kChunkBytes / 4) : 0;
  const bool beside_work = waits.next_token < work_.progress;
  if (lasts(waits.next_token, beside_work ? patience : step + (counts ? second : 0))) return true;
  // An engine that holds a tool call back still serves its counters between two steps.
  if (sized && waits.begun && lasts(std::max(counters_due_, work_.progress), patience)) return true;
  const bool loads = seconds_in(now - rested_at_) <= kPatienceSeconds + second;
  if (loads) return false;
  return lasts(waits.first_token, std::max({patience, unseen, 2 * work_.longest.at(now)}));
}

SilenceFinding SilenceTest::find(WorkRecord& record, const Peers<SilenceTest>& peers,
                                 double responses, const BalancerSetting& setting, bool canary,
                                 Time returned_at, Time now) {
  const Progress& node = record.balancer.progress;
  // Another gateway's prompt may pause this one's streams.
  const bool sized = setting.rescues && !record.elsewhere.are_used();
  const double unknown = seconds_in(kUnknownPause) / (responses + 1);
  const double least = seconds_in(setting.outlier.pause);
  const auto learned = [&](Pause SilenceTest::* kind) {
    const auto of = [&](const SilenceTest& one) { return (one.*kind).longest.at(now); };
    return std::max(of(*this), most_peers_reach(peers, of).value_or(0));
  };
  const double step =
      std::max({2 * learned(&SilenceTest::streams_), std::clamp(2 * unknown, 1.0, 2.0), least});
  const bool overdue = (work_.seconds > 0 && in_all_ >= seconds_in(setting.hang_after)) ||
                       (!record.prepares() && is_overdue(record, step, sized, canary, now));
  std::optional<Time>& overdue_after = record.balancer.overdue_after;
  overdue_after.reset();
  if (overdue && now - work_.progress >= kDoubtAfter) overdue_after = work_.progress;
  if (overdue_after || record.assessment.requests_stall) record.assessment = assess(record);
  const bool stalled = record.assessment.requests_stall.has_value();
  const bool at_once = stalled && setting.rescues;

  const std::optional<double> theirs = most_peers_reach(peers, [](const SilenceTest& peer) {
    return std::max(peer.work_.seconds, peer.streams_.seconds);
  });
  const Progress::Waits& waits = node.waits();
  const auto in_vain =
      node.unanswered().abandoned + (node.unanswered().canaries.count() > 0 ? 1 : 0);
  SilenceFinding worst{.in_all = in_all_, .overdue = overdue, .stalled = stalled};
  for (const auto kind : {&SilenceTest::work_, &SilenceTest::streams_}) {
    const Pause& pause = this->*kind;
    if (pause.seconds == 0) continue;
    SilenceFinding found{{}, 0, pause.seconds, in_all_, overdue, stalled};
    // If nothing else has moved meanwhile, all requests stand still.
    found.requests = in_vain + (work_.progress <= pause.progress ? waits.requests : waits.streams);
    // The limit is 10 times the usual pause for one request, and twice for very many.
    constexpr double kMany = 8;
    const double weight = double(found.requests) + (node.counters_stand() ? kMany : 0);
    const double usual = std::max(learned(kind), unknown);
    const double limit = std::max(least, usual * (2 + (kMany / std::max(weight, 1.0))));
    found.usual = learned(kind);
    // The gateway does not wait for the limit once there is a sign of a stall.
    found.limit = at_once ? std::min(limit, step) : limit;
    if (pause.unexplained() >= found.limit) found.limit += pause.explained;
    if (pause.seconds >= seconds_in(kDoubtAfter)) found.level = TestFinding::Doubt;
    if (at_once || (pause.unexplained() >= limit && weight >= 2)) {
      limit_ = std::min(limit_, limit);
      const bool proven =
          (at_once || pause.unexplained() >= 2 * limit) && in_all_ >= seconds_in(kProofAfter);
      found.level = proven ? TestFinding::Proof : TestFinding::Suspect;
    }
    // The peers' requests may have come later, so a part of this pause is enough there.
    const bool shared = theirs && *theirs >= std::max(limit / 2, pause.seconds / 4);
    found.common = !theirs || shared;
    if (std::pair(found.level, !found.common) > std::pair(worst.level, !worst.common))
      worst = found;
  }
  // A draining node gets no short requests, and its counters are read seldom. So without a sign of
  // a stall, a pause must reach its limit after the node's return to traffic.
  if (!stalled && seconds_in(now - returned_at) < worst.limit)
    worst.level = std::min(worst.level, TestFinding::Doubt);
  return worst;
}

}  // namespace fettle::core
