#include "core/detect/requests/pending.h"

#include <algorithm>
#include <utility>

namespace fettle::core {

void PendingRequests::judged(std::optional<Outcome> cause, Time at) {
  const bool goes_on = cause_ == Outcome::NoProgress && cause == Outcome::Timeout;
  if (std::exchange(cause_, cause) != cause && !goes_on) cause_since_ = at;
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
bool PendingRequests::is_confirmed(const ProbeRecord& probes, const Poll& poll) const {
  if (!is_slowness(*cause_) || !ran_) return true;
  if (probes.probed_at == Time{} || poll.at - probes.probed_at >= ProbeRecord::kGoneAfter)
    return poll.at - *ran_ >= kOthersAskWithin;
  const bool served = poll.served_at >= *ran_;
  return probes.failed_at(*cause_) > (served ? *ran_ : *ran_ + kDropsWorkWithin);
}

Pending PendingRequests::pending(const ProbeRecord& probes, const Poll& poll, bool may_run) const {
  const Time at = poll.at, missed_at = poll.setting.missed_at;
  const auto lately = [at](Time when) { return when != Time{} && at - when < kUnseenFor; };
  // Since its most patient client left, the node has had the time to drop that work. A probe that
  // times out there has had its full timeout after that.
  const Time asked = probes.failed_at(Outcome::Timeout).value_or(at);
  const bool had_time = asked > awaited_ + kDropsWorkWithin;
  const bool waits = cause_ == Outcome::Timeout || cause_ == Outcome::NoProgress;
  const bool all_gave_up =
      waits && poll.given_up_after > Duration{0} && !may_run && !lately(missed_at);
  if (all_gave_up && poll.stands_since <= at - poll.given_up_after && had_time)
    return Pending::Hung;
  if (!poll.runs && !may_run && is_confirmed(probes, poll)) return Pending::None;
  if (lately(missed_at) && !lately(poll.served_at)) return Pending::Unknown;
  const Time fails_since = std::max(cause_since_, probes.responded_again_at);
  const Time silent_since = std::min({fails_since, poll.stands_since, at - poll.without_work});
  const Time still = std::max({silent_since, poll.served_at, missed_at});
  const Time until = had_time ? at : ran_.value_or(at);
  const bool hung = is_slowness(*cause_) && until - still >= poll.setting.hang_after;
  return hung ? Pending::Hung : Pending::Running;
}

void PendingRequests::describe(const WorkRecord& record, const Poll& poll, ServerView& view) {
  const Time at = poll.at;
  follow_drain(record.counters, view.admin, at);
  const bool may_run = poll.uncounted && !(drain_ && drain_->empty);
  const Duration timeout = poll.setting.drain_timeout;
  const Duration drains_for = timeout - std::min(kBeforeTimeout, timeout / 2);
  const bool overdue = drain_ && at - drain_->since >= drains_for && at >= drain_->busy_until;
  view.idle = view.admin != ServerAdmin::Ready && !poll.runs && (!may_run || overdue);

  const bool runs = poll.runs || may_run;
  if (runs) ran_ = at;
  // A node with peers can leave traffic. Once it is free, its probe shows whether it hangs.
  const bool empties = poll.has_peers && record.probes.failed_at(Outcome::Timeout).has_value();
  if (runs && (poll.given_up_after == Duration{0} || (empties && !hung_))) awaited_ = at;
  view.pending = cause_ ? pending(record.probes, poll, may_run) : Pending::Unknown;
  hung_ = view.pending == Pending::Hung;
}

}  // namespace fettle::core
