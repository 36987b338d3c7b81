#include "core/detect/record/work_record.h"

#include <algorithm>

#include "core/detect/activity/assess.h"

namespace fettle::core {

void WorkRecord::watch(const Watch& watch) {
  const auto is_gone = [&](const std::string& probe) {
    return std::ranges::count(watch.probes, probe, &ProbeSpec::name) == 0;
  };
  const auto has = [&](const auto& is_so) { return std::ranges::any_of(watch.probes, is_so); };
  elsewhere.hear(watch.elsewhere);
  parts.hear(watch.other_parts);
  std::erase_if(probes.failing, [&](const auto& probe) { return is_gone(probe.first); });
  std::erase_if(probes.blocked, is_gone);
  if (is_gone(probes.health.probe)) probes.health.fails_since = kNever;
  if (!has([](const ProbeSpec& probe) { return is_canary(probe.question()); }))
    probes.canary_fails = probes.canary_timed_out = false;
  if (!has([](const ProbeSpec& probe) { return is_progress(probe.question()); })) counters = {};
  if (!has([](const ProbeSpec& probe) { return probe.kind == "process"; })) {
    processes = {};
    activity = {};
  }
  settings = NodeSettings::of(watch);
  assessment = assess(*this);
}

void WorkRecord::probed(const Question& question, const Sample& sample, Outcome seen) {
  elsewhere.follow(sample.at + sample.latency);
  if (!is_canary(question)) conditions.take(question, sample, parts.signs());
  if (is_progress(question)) return counters.take(sample, elsewhere.waiting() > 0);
  if (question.from == From::Each) probes.take_health(question, sample, seen);
  if (is_death(seen)) {
    counters.drop_work();
    counters.refute();
    if (!is_canary(question)) counters.steps = {};
  } else if (is_canary(question) && seen != Outcome::Timeout && seen != Outcome::Full) {
    counters.canary_responded();
    if (seen == Outcome::Pass) counters.steps.canary(sample);
  }
}

Time WorkRecord::lived_at() const {
  return std::max({counters.changed_at(), balancer.progress.newest().served, balancer.responded_at,
                   probes.canary_passed_at});
}

bool WorkRecord::has_counters(Time now) const {
  return counters.has_heartbeat() && now - counters.read_at() < std::chrono::minutes(1);
}

std::int64_t WorkRecord::waiting() const {
  return std::min(balancer.running, static_cast<std::int64_t>(balancer.progress.waits().open));
}

WorkFacts WorkRecord::work() const {
  const Progress& progress = balancer.progress;
  const ServedWork& served = balancer.served;
  WorkFacts work{.runs = progress.running() > 0,
                 .waits_since = progress.waits().open_since,
                 .longest_response = served.longest_response(),
                 .served_at = progress.newest().served,
                 .completed_at = served.completed_at(),
                 .left_at = served.left_at(),
                 .failed = served.failed()};
  elsewhere.add_work(work);
  return work;
}

std::optional<std::uint64_t> WorkRecord::failing_model(Time now, bool in_outage) const {
  const FailedRequests failed = work().failed;
  const bool are_enough = in_outage ? !failed.empty() : are_many_different(failed);
  if (!are_enough || now - failed.back().ended >= std::chrono::minutes(1)) return std::nullopt;
  return failed.back().model;
}

/// Other hosts do not report how many requests run, so only the engine's gauges can count those.
Values WorkRecord::readings(Time now) const {
  const std::optional<Time> used_elsewhere = elsewhere.used_at();
  const bool is_known = balancer.is_polled ? balancer.counts_all : elsewhere.exist();
  if (!is_known || !used_elsewhere) return {};
  const Time used_at = std::min(std::max(balancer.used_at, *used_elsewhere), now);
  Values values{{"requests.idle", std::chrono::floor<std::chrono::seconds>(now - used_at)}};
  const auto own = static_cast<double>(balancer.running);
  const std::optional<double> gauge = counters.newest().running;
  if (!elsewhere.may_be_used()) {
    values["requests.running"] = own;
  } else if (gauge && now - counters.read_at() <= StepLimit::kFreshFor) {
    values["requests.running"] = std::max(own, *gauge + counters.waiting().value_or(0));
  }
  return values;
}

SharedWork WorkRecord::shared(const SharedWork& before, Time now) const {
  using enum SharedWork::State;
  // A single failure, or a burst between two good responses, is no news.
  constexpr Duration kFailuresLast = std::chrono::seconds(2);
  const bool is_used = now - balancer.used_at < SharedWork::kLastsFor;
  const Progress::Newest& newest = balancer.progress.newest();
  const FailedRequests& failed = balancer.served.failed();
  SharedWork work{.state = is_used ? Used : Unused};
  if (is_used && failed.size() > 1 && now - failed.front().ended >= kFailuresLast) {
    const bool is_due = before.failed.empty() || now - before.failed.back().ended >= kFailuresLast;
    work.failed = is_due ? failed : before.failed;
  }
  const Time waits_since = std::max(balancer.progress.waits().open_since, newest.work);
  work.prepares =
      balancer.progress.waits().prepares && waits_since <= now - std::chrono::seconds(1);
  if (!balancer.counts_all) {
    work.state = Unknown;
  } else if (waits_since <= now - SharedWork::kWaitsFrom) {
    work.state = Waits;
    work.waiting = std::uint8_t(std::min<std::int64_t>(waiting(), SharedWork::kCountedMax));
    work.longest_response =
        std::chrono::ceil<std::chrono::seconds>(balancer.served.longest_response());
  } else if (work.failed.empty() && newest.served > std::max(now - SharedWork::kLastsFor, Time{})) {
    work.state = Served;
  }
  return work;
}

}  // namespace fettle::core
