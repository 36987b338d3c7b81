#include "core/detect/activity/waiting_work.h"

#include "core/detect/track_since.h"

namespace fettle::core {

void WaitingWork::take(const ProcessSample& sample, Duration rests_for, bool is_engine) {
  constexpr Duration kCanaryGap = std::chrono::seconds(30);
  const bool work = finds_work(sample, rests_for);
  if (sample.canary_responded >= since_) since_ = kNever;
  track_since(since_, work, sample.at);

  const bool odd = sample.stopped_cpu || sample.requests_run || sample.work_reported || work;
  track_since(suspect_since_, is_engine && rests_for >= kSuspectAfter && odd, sample.at);
  // Another host reports its users' wait only after a while, but with its beginning.
  const bool has_lasted = suspect_since_ <= sample.at - kSuspectAfter ||
                          (is_suspect() && rests_for >= 2 * kSuspectAfter &&
                           sample.work.waits_since <= sample.at - kCountsAfter);
  if (!has_lasted || sample.canary_waits || sample.at < next_canary_) return;
  next_canary_ = sample.at + kCanaryGap;
  wants_canary_ = true;
}

/// What others say is void once this member's canary has got a response: a request may only wait
/// for a slow client, and a report may be out of date.
bool WaitingWork::finds_work(const ProcessSample& sample, Duration rests_for) {
  // A report of work from before the processes fell idle may be about a long response that is
  // over. By this time the next canary has passed.
  constexpr Duration kOldReportFor = std::chrono::seconds(90);
  // A long prompt excuses a silent request, but not at a process that is stopped.
  const bool requests_wait = sample.requests_wait || (sample.stopped_cpu && sample.requests_run);
  track_since(requests_wait_since_, requests_wait, sample.at);
  track_since(reported_since_, sample.work_reported, sample.at);
  const auto stands = [&](Time since) {
    return since != kNever && since > sample.canary_responded;
  };
  const bool is_recent = reported_since_ > sample.at - rests_for || rests_for >= kOldReportFor;
  return sample.canary_waits || stands(requests_wait_since_) ||
         (stands(reported_since_) && is_recent);
}

}  // namespace fettle::core
