#include "core/detect/requests/pending.h"

#include <algorithm>
#include <utility>

#include "core/detect/engine_counters.h"
#include "core/detect/requests/probe_check.h"

namespace fettle::core {

void PendingRequests::judged(std::optional<Outcome> cause, Time at) {
  const bool goes_on = cause_ == Outcome::NoProgress && cause == Outcome::Timeout;
  if (std::exchange(cause_, cause) != cause && !goes_on) cause_since_ = at;
}

void PendingRequests::restarted(Time at) {
  timeouts_.clear();
  ran_ = awaited_ = cause_since_ = at;
}

void PendingRequests::probed(const Sample& sample, Outcome counted) {
  if (is_on_site(sample.from)) return;
  const Time ended = sample.at + sample.latency;
  probed_ = ended;
  if (is_slowness(counted)) failed_[counted] = sample.at;
  if (counted == Outcome::Timeout) {
    timeouts_.try_emplace(sample.probe, Timeouts{ended, ended}).first->second.newest = ended;
  } else if (timeouts_.erase(sample.probe) > 0 && counted == Outcome::Pass) {
    cause_since_ = ended;
  }
  if (!drain_ || sample.at < drain_->since + kReachesGauges) return;
  const EngineCounters gauges = EngineCounters::of(sample);
  if (gauges.requests() > 0) {
    drain_->busy_until = sample.at + kGaugesLastFor;
  } else if (gauges.running) {
    drain_->empty = true;
  }
}

/// Its verdict does not rest on probes that waited behind a user's request.
bool PendingRequests::is_confirmed(const Poll& poll) const {
  if (!is_slowness(*cause_) || !ran_) return true;
  if (!probed_ || poll.at - *probed_ >= ProbeCheck::kProbeGoneAfter)
    return poll.at - *ran_ >= kOthersAskWithin;
  const bool served = poll.served_at >= *ran_;
  const auto failed = failed_.find(*cause_);
  return failed != failed_.end() && failed->second > (served ? *ran_ : *ran_ + kDropsWorkWithin);
}

/// Since its most patient client left, the node has had the time to drop that work. A probe that
/// times out there has had its full timeout after that.
bool PendingRequests::had_time(Time at) const {
  const Time asked = timeouts_.empty() ? at : failed_.at(Outcome::Timeout);
  return asked > awaited_ + kDropsWorkWithin;
}

Pending PendingRequests::pending(const Poll& poll, bool may_run) const {
  const Time at = poll.at, missed_at = poll.setting.missed_at;
  const auto lately = [at](Time when) { return when != Time{} && at - when < kUnseenFor; };
  const bool waits = cause_ == Outcome::Timeout || cause_ == Outcome::NoProgress;
  const bool all_gave_up =
      waits && poll.given_up_after > Duration{0} && !may_run && !lately(missed_at);
  if (all_gave_up && poll.stands_since <= at - poll.given_up_after && had_time(at))
    return Pending::Hung;
  if (!poll.runs && !may_run && is_confirmed(poll)) return Pending::None;
  if (lately(missed_at) && !lately(poll.served_at)) return Pending::Unknown;
  Time silent_since =
      std::min({cause_since_, poll.stands_since, at - poll.without_work + kCanaryFailsWithin});
  for (const auto& [probe, row] : timeouts_) silent_since = std::min(silent_since, row.first);
  const Time still = std::max({silent_since, poll.served_at, missed_at});
  const Time until = had_time(at) ? at : ran_.value_or(at);
  const bool hung = is_slowness(*cause_) && until - still >= poll.setting.hang_after;
  return hung ? Pending::Hung : Pending::Running;
}

void PendingRequests::describe(const Poll& poll, ServerView& view) {
  const Time at = poll.at;
  const bool in_traffic = view.admin == ServerAdmin::Ready || view.admin == ServerAdmin::Mixed;
  drain_ = in_traffic ? std::nullopt : std::optional(drain_.value_or(Drain{at, at}));
  const bool may_run = poll.uncounted && !(drain_ && drain_->empty);
  const Duration timeout = poll.setting.drain_timeout;
  const Duration drains_for = timeout - std::min(kBeforeTimeout, timeout / 2);
  const bool overdue = drain_ && at - drain_->since >= drains_for && at >= drain_->busy_until;
  view.idle = view.admin != ServerAdmin::Ready && !poll.runs && (!may_run || overdue);

  const bool runs = poll.runs || may_run;
  if (runs) ran_ = at;
  // A node with peers can leave traffic. Once it is free, its probe shows whether it hangs.
  const bool empties = poll.has_peers && !timeouts_.empty();
  if (runs && (poll.given_up_after == Duration{0} || (empties && !hung_))) awaited_ = at;
  std::erase_if(timeouts_, [at](const auto& probe) {
    return at - probe.second.newest >= ProbeCheck::kProbeGoneAfter;
  });
  view.pending = cause_ ? pending(poll, may_run) : Pending::Unknown;
  hung_ = view.pending == Pending::Hung;
}

}  // namespace fettle::core
