#include "core/detect/requests/pending.h"

#include <algorithm>
#include <utility>

#include "core/detect/activity/assess.h"
#include "core/detect/activity/assess_requests.h"

namespace fettle::core {

void PendingRequests::judged(std::optional<Outcome> cause, Time at) {
  const bool goes_on = cause_ == Outcome::NoProgress && cause == Outcome::Timeout;
  if (std::exchange(cause_, cause) == cause || goes_on) return;
  pauses().doubted_since = cause && is_slowness(*cause) ? at : kNever;
}

void PendingRequests::restarted(Time at) {
  pauses().ran_at = pauses().awaited_at = at;
  if (pauses().doubted_since != kNever) pauses().doubted_since = at;
}

void PendingRequests::follow_drain(const CounterRecord& counters, ServerAdmin admin, Time at) {
  const bool in_traffic = admin == ServerAdmin::Ready || admin == ServerAdmin::Mixed;
  drain_ = in_traffic ? std::nullopt : std::optional(drain_.value_or(Drain{at, at}));
  if (!drain_ || counters.read_at() < drain_->since + kReachesGauges) return;
  if (counters.newest().running > 0.0 || counters.waiting() > 0.0) {
    drain_->busy_until = counters.read_at() + kGaugesLastFor;
  } else if (counters.newest().running) {
    drain_->empty = true;
  }
}

/// Its verdict does not rest on probes that waited behind a user's request.
bool PendingRequests::is_confirmed(Time at) const {
  const ProbeRecord& probes = record_->probes;
  const std::optional<Time> ran_at = pauses().ran_at;
  if (!is_slowness(*cause_) || !ran_at) return true;
  if (probes.probed_at == Time{} || at - probes.probed_at >= ProbeRecord::kGoneAfter)
    return at - *ran_at >= kOthersAskWithin;
  const bool served = record_->balancer.progress.newest().served >= *ran_at;
  return probes.failed_at(*cause_) > (served ? *ran_at : *ran_at + kDropsWorkWithin);
}

Pending PendingRequests::pending(const Poll& poll, bool may_run) const {
  const auto lately = [&](Time when) { return when != Time{} && poll.at - when < kUnseenFor; };
  const bool is_missed = lately(pauses().missed_at);
  const Assessment::Requests& found = record_->assessment.requests;
  const bool is_silent = cause_ == Outcome::Timeout || cause_ == Outcome::NoProgress;
  if (found.no_client_is_over && is_silent && !may_run && !is_missed) return Pending::Hung;
  if (!poll.runs && !may_run && is_confirmed(poll.at)) return Pending::None;
  if (is_missed && !lately(record_->balancer.progress.newest().served)) return Pending::Unknown;
  return found.silence_is_over ? Pending::Hung : Pending::Running;
}

void PendingRequests::describe(const Poll& poll, ServerView& view) {
  const Time at = poll.at;
  follow_drain(record_->counters, view.admin, at);
  const bool may_run = poll.uncounted && !(drain_ && drain_->empty);
  const Duration drains_for = poll.drain_timeout - std::min(kBeforeTimeout, poll.drain_timeout / 2);
  const bool overdue = drain_ && at - drain_->since >= drains_for && at >= drain_->busy_until;
  view.idle = view.admin != ServerAdmin::Ready && !poll.runs && (!may_run || overdue);

  const bool runs = poll.runs || may_run;
  if (runs) pauses().ran_at = at;
  // A node with peers can leave traffic. Once it is free, its probe shows whether it hangs.
  const bool empties = poll.has_peers && record_->probes.failed_at(Outcome::Timeout).has_value();
  if (runs && (pauses().given_up_after == Duration{0} || (empties && !hung_)))
    pauses().awaited_at = at;
  pauses().polled_at = at;
  if (cause_) record_->assessment = assess(*record_);
  view.pending = cause_ ? pending(poll, may_run) : Pending::Unknown;
  hung_ = view.pending == Pending::Hung;
}

}  // namespace fettle::core
