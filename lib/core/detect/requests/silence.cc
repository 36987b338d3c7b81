#include "core/detect/requests/silence.h"

#include <utility>

#include "core/detect/activity/assess.h"

namespace fettle::core {

void SilenceTest::update(WorkRecord& record, Time now) {
  RequestPauses& pauses = record.balancer.pauses;
  const Progress& node = record.balancer.progress;
  const Progress::Waits& waits = node.waits();
  const Progress::Unanswered& unanswered = node.unanswered();
  const Progress::Newest& newest = node.newest();
  // Requests that have left a stall would still wait.
  const bool left = record.assessment.requests.stall == newest.work && unanswered.abandoned > 0;
  const Time silent = std::max(newest.work, now - waits.longest) + Progress::kTogether;
  // The first second of a prompt is a part of the usual pause.
  const double prompt = node.prompt_time(node.unread_bytes(silent)) - seconds_in(kPausesFrom);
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
  if (waits.requests > 0 || left) count_wait(pauses, step, now);
  pauses.in_all = std::max(std::min(pauses.in_all, seconds_in(now - newest.work)), work_.seconds);
  follow(users_, waits.requests > 0 || left, newest.served, waited);
  // Neither a canary nor the engine's counters show that the tokens of a stream reach its client.
  const Time streamed =
      std::max({streams_.progress, newest.streamed, waits.begun ? Time{} : newest.engine});
  follow(streams_, waits.streams > 0, streamed, Duration{0});
  if (left || std::max(work_.seconds, streams_.seconds) < longest) limit_ = left ? 0 : HUGE_VAL;
}

/// Adds a wait of `seconds` to RequestPauses::in_all, without the part that it shares with earlier
/// waits.
void SilenceTest::count_wait(RequestPauses& pauses, double seconds, Time until) {
  if (until > counted_until_)
    pauses.in_all += std::min(seconds, seconds_in(until - std::exchange(counted_until_, until)));
}

void SilenceTest::probed(const Sample& sample, Outcome counted, BalancerRecord& requests) {
  RequestPauses& pauses = requests.pauses;
  const Time at = sample.at + sample.latency;
  if (sample.canary && counted == Outcome::Nothing) pauses.unloaded_at = at;
  if (sample.canary && counted == Outcome::Timeout && sample.at > requests.progress.newest().work)
    count_wait(pauses, seconds_in(sample.latency), at);
  if (sample.from != From::Turn || sample.canary) return;
  readable_ = EngineCounters::of(sample).heartbeat.has_value();
  if (!sample.step.silent) pauses.counters_due = kNever;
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
  RequestPauses& pauses = record.balancer.pauses;
  pauses.measured = {now, work_.seconds, work_.longest.at(now), step, sized, canary};
  record.assessment = assess(record);
  const bool overdue = record.assessment.requests.overdue;
  const bool stalled = record.assessment.requests.stall.has_value();
  const bool at_once = stalled && setting.rescues;

  const std::optional<double> theirs = most_peers_reach(peers, [](const SilenceTest& peer) {
    return std::max(peer.work_.seconds, peer.streams_.seconds);
  });
  const Progress::Waits& waits = node.waits();
  const auto in_vain =
      node.unanswered().abandoned + (node.unanswered().canaries.count() > 0 ? 1 : 0);
  SilenceFinding worst{.in_all = pauses.in_all, .overdue = overdue, .stalled = stalled};
  for (const auto kind : {&SilenceTest::work_, &SilenceTest::streams_}) {
    const Pause& pause = this->*kind;
    if (pause.seconds == 0) continue;
    SilenceFinding found{{}, 0, pause.seconds, pauses.in_all, overdue, stalled};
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
    if (pause.seconds >= seconds_in(kPausesFrom)) found.level = TestFinding::Doubt;
    if (at_once || (pause.unexplained() >= limit && weight >= 2)) {
      limit_ = std::min(limit_, limit);
      const bool proven =
          (at_once || pause.unexplained() >= 2 * limit) && pauses.in_all >= seconds_in(kProofAfter);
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
