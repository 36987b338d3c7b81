#include "core/detect/activity/assess_requests.h"

#include <algorithm>

#include "core/detect/activity/assess.h"

namespace fettle::core {
namespace assessing_requests {
namespace {

bool is_work_due(const WorkRecord& record, const RequestPauses::Measured& measured) {
  const Progress& node = record.balancer.progress;
  const RequestPauses& pauses = record.balancer.pauses;
  const Time now = measured.at, worked_at = node.newest().work;
  const double step = measured.step;
  const bool sized = measured.knows_sizes, canary = measured.has_canary;
  const double chunk = sized ? 0 : node.prompt_time(std::nullopt);
  const auto lasts = [&](Time since, double least) {
    const double seconds = node.watched(since, now);
    return seconds >= std::max(least, chunk) &&
           seconds >= node.prompt_time(node.unread_bytes(since + Progress::kTogether));
  };
  const double second = seconds_in(kPausesFrom), still = seconds_in(kStallsAfter);

  // A stall that this host or the cluster has found. Beside one rank the others go on, so the node
  // has no pause then.
  Time found = record.probes.stall_since();
  if (node.counters().has_rank_still_for(kStallsAfter) &&
      node.watched(found, node.counters().responded_at()) >= node.step_time(now))
    return true;
  const std::optional<FailureStreak>& verdicts = record.balancer.verdicts;
  if (verdicts && verdicts->outcome == Outcome::NoProgress)
    found = std::min(found, verdicts->alike_since);
  if (found > worked_at && measured.pause >= still && lasts(found, 0)) return true;

  // Counters that stand. Gauges may be stale, so a token that is due and a canary are work too.
  const Progress::Waits& waits = node.waits();
  const Time moved = node.counters().changed_at(), read = node.counters().responded_at();
  if (const Time due = std::min(waits.first_token, waits.next_token); due != kNever) {
    const double prompts = node.step_time(std::max(moved, due + Progress::kTogether));
    if (node.watched(std::max(moved, due), read) >= std::max({step, prompts, chunk})) return true;
  } else if (node.counters().newest().requests() > 0 || canary) {
    const Time since = std::max(moved, now - in_duration(measured.pause));
    const double least = sized && node.batches() ? step + second : std::max(still, chunk);
    const double seconds = node.watched(since, read);
    if (seconds >= least && seconds >= node.step_time(since + in_duration(least))) return true;
  }

  // Tokens that are due. Counters have a second to refute that.
  const bool counts = node.counters().newest().heartbeat.has_value();
  if (counts && now - read < kPausesFrom) return false;
  const double patience = std::max(step, kAnyWaitSeconds);
  // The canary's own long prompt may be ahead.
  const double unseen = canary ? node.prompt_time(PromptTime::kChunkBytes / 4) : 0;
  const bool beside_work = waits.next_token < worked_at;
  if (lasts(waits.next_token, beside_work ? patience : step + (counts ? second : 0))) return true;
  // An engine that holds a tool call back still serves its counters between two steps.
  if (sized && waits.begun && lasts(std::max(pauses.counters_due, worked_at), patience))
    return true;
  const bool loads = seconds_in(now - pauses.unloaded_at) <= kAnyWaitSeconds + second;
  if (loads) return false;
  return lasts(waits.first_token, std::max({patience, unseen, 2 * measured.longest}));
}

/// Only a poll shows which tokens are due. So a newer fact of another source changes nothing.
bool is_overdue(const WorkRecord& record) {
  const RequestPauses& pauses = record.balancer.pauses;
  if (!pauses.measured) return false;
  if (std::max(record.balancer.polled_at, record.counters.responded_at()) > pauses.measured->at)
    return record.assessment.requests.overdue;
  if (pauses.measured->pause > 0 && pauses.in_all >= seconds_in(pauses.hang_after)) return true;
  return !record.prepares() && is_work_due(record, *pauses.measured);
}

/// A stall lasts until the node shows work, or no request waits any more. One that its client gave
/// up, or that a peer overtook, still counts as waiting.
std::optional<Time> find_stall(const WorkRecord& record, bool overdue) {
  const Progress& requests = record.balancer.progress;
  const Time worked_at = requests.newest().work;
  const bool waits = requests.waits().requests + requests.unanswered().abandoned > 0;
  const bool lasts = waits && record.assessment.requests.stall == worked_at;
  const bool begins = overdue && record.balancer.pauses.measured->at - worked_at >= kPausesFrom;
  return lasts || begins ? std::optional(worked_at) : std::nullopt;
}

/// Until the most patient client left, all may have waited behind its one long response.
bool are_given_up(const WorkRecord& record) {
  const RequestPauses& pauses = record.balancer.pauses;
  if (pauses.given_up_after == Duration{0} || !pauses.measured) return false;
  const Duration longest = record.balancer.progress.unanswered().longest;
  return pauses.stands_since <= pauses.measured->at - std::max(pauses.given_up_after, 2 * longest);
}

void apply_limits(const WorkRecord& record, Assessment::Requests& found) {
  const RequestPauses& pauses = record.balancer.pauses;
  if (pauses.doubted_since == kNever) return;
  const Time now = pauses.polled_at;
  // Since its most patient client left, the node has had the time to drop that work. A probe that
  // times out there has had its full timeout after that.
  const Time asked = record.probes.failed_at(Outcome::Timeout).value_or(now);
  const bool had_time = asked > pauses.awaited_at + kDropsWorkWithin;
  const Time stands_since = pauses.is_singled_out ? pauses.stands_since : kNever;
  found.no_client_is_over = had_time && pauses.given_up_after > Duration{0} &&
                            stands_since <= now - pauses.given_up_after;
  const Time fails_since = std::max(pauses.doubted_since, record.probes.responded_again_at);
  const Time silent_since = std::min({fails_since, stands_since, now - in_duration(pauses.in_all)});
  const Time since =
      std::max({silent_since, record.balancer.progress.newest().served, pauses.missed_at});
  const Time until = had_time ? now : pauses.ran_at.value_or(now);
  found.silence_is_over = until - since >= pauses.hang_after;
}

}  // namespace
}  // namespace assessing_requests

Assessment::Requests assess_requests(const WorkRecord& record) {
  using namespace assessing_requests;
  const bool overdue = is_overdue(record);
  Assessment::Requests found{
      .overdue = overdue, .stall = find_stall(record, overdue), .given_up = are_given_up(record)};
  apply_limits(record, found);
  return found;
}

}  // namespace fettle::core
