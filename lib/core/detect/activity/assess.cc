#include "core/detect/activity/assess.h"

#include <algorithm>
#include <optional>
#include <set>

#include "core/detect/activity/assess_requests.h"
#include "core/detect/activity/process_signs.h"

namespace fettle::core {
namespace assessing {
namespace {

using Evidence = Assessment::Evidence;
using State = Assessment::State;

/// What a wait is measured against.
struct Limit {
  Evidence evidence = Evidence::None;
  std::optional<AppliedLimit> applied;  // nothing: this host cannot time the wait
  Time deadline = kNever;
  bool is_over = false;  // the deadline has passed, and the readings since then confirm it
};

/// A stall lasts until the counters move, the process is gone or a canary gets a response. That
/// the clients gave up, or that the counters cannot be read any more, is no good news. Without a
/// canary, nothing would then end it at a node that is out of traffic.
Assessment::Counters assess_counters(const WorkRecord& record) {
  const CounterRecord& counters = record.counters;
  if (!record.settings.counters || counters.is_asleep() || counters.is_refuted()) return {};
  const Assessment& before = record.assessment;
  const bool is_unread = counters.probed_at() > counters.read_at();
  const Duration limit = is_unread ? kSurelyStallsAfter : counters.steps.stalls_after(kStallsAfter);
  const bool lasts =
      before.hangs_by(Evidence::Counters) || (before.counters.stall && record.probes.has_canary);
  const bool stall = (lasts && counters.has_heartbeat() && !counters.has_changed()) ||
                     counters.are_still_for(limit) ||
                     counters.is_deadlocked_for(kSurelyStallsAfter) ||
                     counters.has_rank_still_for(kStallsAfter);
  const auto [row, longest] = counters.steps.fixed_limit(*record.settings.counters);
  const bool has_limit = stall && row != HangLimit::Silence;
  return {.stall = stall,
          .frozen = has_limit && counters.are_still_for(longest),
          .rank_frozen = has_limit && counters.has_rank_still_for(longest)};
}

bool progresses(const ProcessSigns& node) {
  // Counters are read every 5 s, and show only that they have moved since the reading before.
  constexpr Duration kProgressLasts = std::chrono::seconds(15);
  return node.last().at - node.life().progress_at < kProgressLasts;
}

/// Progress is an activity only beside a health path that fails. Otherwise it ends the wait.
Activity activity_of(const ProcessSigns& node) {
  if (node.is_stopped()) return Activity::Stopped;
  const Time progress_at = node.life().progress_at;
  if (progress_at >= node.health().fails_since && progresses(node)) return Activity::Progress;
  if (!node.usage().preparation().empty()) return Activity::Preparing;
  if (node.usage().gpu_rests() && node.usage().idle_for() >= UsageMeter::kIdleFor)
    return Activity::Idle;
  // Without counters, a spin cannot be told from a long job.
  if (node.busy_row() == HangLimit::Counters || !node.counters_stand()) return Activity::Computing;
  return Activity::Spinning;
}

/// For how long the processes may rest while work waits. Nothing: their rest would prove nothing.
std::optional<AppliedLimit> allowed_rest(const ProcessSigns& node, Duration hang_after) {
  const AppliedLimit idle{HangLimit::Idle, UsageMeter::kIdleFor};
  const ProcessSample& last = node.last();
  if (node.is_stopped()) return idle;
  if (!node.sees_server() || !last.port_open || !node.usage().preparation().empty())
    return std::nullopt;
  // Without a canary or counters, nothing shows that it does not wait for a remote service.
  const bool may_wait = (!node.has_canary() && !node.counters().exist()) || !node.sees_engine() ||
                        node.life().queue.has_jobs(last.at);
  const Duration usual = kStepsOfAHang * last.work.longest_response;
  const Duration steps = may_wait ? usual : node.counters_limit().length;
  const Duration longer = std::min(std::max(kHangsAfterNoProgress, steps), hang_after);
  if (!node.usage().gpu_rests()) {
    const bool is_silent = node.health().fails_since != kNever && node.health().is_silent;
    if (node.usage().gpu() != GpuUse::Unknown) return std::nullopt;
    if (is_silent) return AppliedLimit{HangLimit::Counters, longer};
    // No probe fails behind a stuck load, so the observers would never apply `hang_after`.
    if (may_wait || !node.users_wait_for_processes()) return std::nullopt;
    return AppliedLimit{HangLimit::Silence, hang_after};
  }
  if (may_wait) return AppliedLimit{HangLimit::Idle, longer};
  // Only the `fettled` of a lost host may be away, while its worker computes a step.
  if (node.has_lost_part())
    return AppliedLimit{HangLimit::Idle, steps > Duration{0} ? std::min(steps, longer) : longer};
  // An operator's canary may wait behind a job of the usual length.
  const Duration behind_job = node.judges_work() ? std::min(usual, longer) : Duration{0};
  return AppliedLimit{HangLimit::Idle, std::max(idle.length, behind_job)};
}

/// Since when work has waited that the processes would certainly do at once; kNever: none does.
Time certain_work_since(const WorkRecord& record) {
  const ProcessSigns node(record);
  if (node.is_stopped()) return node.life().wait.since;
  const bool is_silent = node.health().is_silent && !node.usage().gpu_rests();
  // Gauges may be stale, but not if a canary has timed out or found the queue full.
  const bool is_counted = node.counters_stand() && node.counters().has_certain_work() &&
                          (node.counters().steps.has_slots() || record.probes.canary_timed_out);
  return std::min({node.life().work.since(), is_silent ? node.health().fails_since : kNever,
                   is_counted ? node.counters().still_since() : kNever});
}

/// Work waits at processes that are idle or stopped.
Limit limit_of_rest(const WorkRecord& record, std::optional<AppliedLimit> allowed) {
  if (!allowed) return {};
  const ProcessSigns node(record);
  const ProcessRecord::Life& life = node.life();
  const Time now = node.last().at;
  Time rests_since = std::max(now - node.rests_for(), life.progress_at);
  Time waits_since = certain_work_since(record);
  const bool was_hung = record.assessment.hangs_by(Evidence::Rest);
  if (was_hung && now - rests_since >= allowed->length &&
      now - life.waited_at < WaitingWork::kEndsAfter)
    return {Evidence::Rest, allowed, record.assessment.deadline, true};
  if (waits_since == kNever && node.last().work.waits_since != kNever) {
    // Only users wait, as behind a load, where no canary is sent. A download may pause for a while.
    if (!node.users_wait_for_processes()) return {};
    const Duration for_load = std::min(kHangsAfterNoProgress, record.settings.hangs.hang_after);
    allowed->length = std::max(allowed->length, for_load);
    rests_since = std::max(rests_since, life.remote_data_at);
    // Another host reports its users' wait only after a while, but with its beginning.
    waits_since = std::min(life.wait.since, node.last().work.waits_since);
  }
  if (waits_since == kNever) return {Evidence::Rest, allowed};
  const bool is_short = allowed->length <= UsageMeter::kIdleFor;
  const Time deadline =
      std::max(rests_since + allowed->length,
               waits_since + (is_short ? WaitingWork::kCountsAfter : allowed->length));
  const bool is_seen = node.is_stopped() ||
                       (node.last().has_details && !node.usage().works_slowly_since(waits_since));
  return {Evidence::Rest, allowed, deadline, deadline <= now && is_seen};
}

/// Of a wait at busy processes. It is negative once their limit is over.
Duration time_left(const WorkRecord& record) {
  const ProcessSigns node(record);
  const ProcessRecord::Wait& wait = node.life().wait;
  const Duration capped = record.settings.hangs.hang_after - (node.last().at - wait.since);
  if (!node.usage().preparation().empty()) return capped;
  return std::min(capped, wait.clock.left(node.busy_row(), node.patience()));
}

/// The whole length of a wait at busy processes, if they go on as they do now.
AppliedLimit allowed_work(const WorkRecord& record, Activity activity) {
  const ProcessSigns node(record);
  const AppliedLimit silence{HangLimit::Silence, record.settings.hangs.hang_after};
  if (activity == Activity::Preparing || activity == Activity::Progress) return silence;
  const Duration plain = node.patience().limit_of(node.busy_row());
  const Duration more = node.last().at - node.life().wait.since + time_left(record) - plain;
  const Duration length =
      std::chrono::floor<std::chrono::seconds>(plain + (more / kReportGrain * kReportGrain));
  if (length >= silence.length) return silence;
  const bool by_steps = node.is_timed() && node.counters_limit().row == HangLimit::Steps;
  return {by_steps ? node.busy_row() : HangLimit::Counters, length};
}

/// The counters stand with work. They confirm a hang only by a reading after the deadline.
Limit limit_of_counters(const WorkRecord& record, Activity activity) {
  const ProcessSigns node(record);
  const CounterRecord& counters = node.counters();
  const bool has_work = counters.has_certain_work() || node.health().fails_since != kNever;
  if (!node.is_timed() || !has_work || node.life().wait.since != counters.still_since()) return {};
  const Time deadline = node.last().at + time_left(record);
  const bool is_over = record.assessment.hangs_by(Evidence::Counters) ||
                       deadline <= std::min(counters.read_at(), node.last().at);
  return {Evidence::Counters, allowed_work(record, activity), deadline, is_over};
}

/// Chooses the limit that is over, or else the one that will be first.
Limit find_limit(const WorkRecord& record, Activity activity) {
  const ProcessSigns node(record);
  const HangSettings& hangs = record.settings.hangs;
  const AppliedLimit silence{HangLimit::Silence, hangs.hang_after};
  if (record.counters.is_asleep()) return {};
  const std::optional<AppliedLimit> allowed = allowed_rest(node, hangs.hang_after);
  Limit rest = limit_of_rest(record, allowed);
  // A wait for another server, and one long job, are a hang only by the operator's `hang_after`.
  const bool awaits_reply = !node.life().awaited.empty();
  if (awaits_reply && !hangs.hang_after_is_set) {
    rest = {rest.is_over ? Evidence::Reply : Evidence::None};
  } else if (awaits_reply) {
    rest = limit_of_rest(record, allowed ? std::optional(silence) : std::nullopt);
    rest.applied = silence;
  }
  if (rest.is_over || rest.evidence == Evidence::Reply) return rest;
  const Limit counters = limit_of_counters(record, activity);
  if (counters.is_over) return counters;
  const Time now = node.last().at;
  const bool rests = awaits_reply || activity == Activity::Idle || activity == Activity::Stopped;
  Limit coming = rests ? rest : counters;
  if (!node.last().port_open || node.life().queue.stands_for(now) < hangs.hang_after) return coming;
  if (hangs.hang_after_is_set) return {Evidence::Queue, silence, now, true};
  coming.evidence = Evidence::Queue;
  return coming;
}

/// Busy processes without counters that stand may be at one long job.
bool may_be_long_job(const WorkRecord& record) {
  const ProcessSigns node(record);
  const ProcessRecord::Wait& wait = node.life().wait;
  if (wait.prepared >= WaitingWork::kCountsAfter) return true;
  const Time now = node.last().at;
  const Duration idle = node.usage().idle_for();
  const Time busy_at = now - idle - (UsageMeter::kSampleLag / 2);
  const Time fails_since = node.health().fails_since;
  if (fails_since == kNever) {
    return busy_at > wait.since && record.settings.is_observer && !node.counters().exist() &&
           node.sees_server();
  }
  // A health path may fail before the first sign of a compilation can be read.
  if (now - fails_since < WaitingWork::kCountsAfter && idle < UsageMeter::kSampleLag / 2)
    return true;
  return node.health().is_silent && (busy_at > fails_since || !node.usage().gpu_rests());
}

/// ActivityReport::works, of a node that does not hang and at which work waits.
bool is_within_limit(const WorkRecord& record, Activity activity) {
  const ProcessSigns node(record);
  const Duration left = time_left(record);
  if (!node.life().awaited.empty())
    return !record.settings.hangs.hang_after_is_set || left > Duration{0};
  if (activity == Activity::Progress) return true;
  if (activity == Activity::Idle || activity == Activity::Stopped) return false;
  // The reading of the counters that confirms a hang comes just after the limit.
  if (node.is_timed()) return left > -UsageMeter::kSampleLag;
  return left > Duration{0} && (activity == Activity::Preparing || may_be_long_job(record));
}

std::set<ActivitySign> signs_of(const ProcessSigns& node, Activity activity) {
  using enum ActivitySign;
  if (activity == Activity::Stopped) return {};
  const UsageMeter& usage = node.usage();
  const ProcessRecord::Wait& wait = node.life().wait;
  std::set<ActivitySign> signs{usage.cpu_rests() ? CpuRests : CpuWorks};
  for (const auto& [sign, left] : usage.preparation()) signs.insert(sign);
  if (const auto sign = sign_of(usage.gpu())) signs.insert(*sign);
  if (usage.gpu() != GpuUse::NoGpu && node.last().gpu_neighbour) signs.insert(GpuNeighbour);
  if (wait.without_cpu > std::min(kReportGrain, (node.last().at - wait.since) / 4))
    signs.insert(CpuNeighbour);
  if (node.patience().factor > 1) signs.insert(StoodBefore);
  return signs;
}

Assessment assess_processes(const WorkRecord& record) {
  const ProcessSigns node(record);
  const Activity activity = activity_of(node);
  const Limit limit = find_limit(record, activity);
  Assessment found{.evidence = limit.evidence,
                   .since = node.life().wait.since,
                   .deadline = limit.deadline,
                   .report = {.is = activity, .limit = limit.applied}};
  if (found.since != kNever) {
    found.report.signs = signs_of(node, activity);
    found.report.works = !limit.is_over && is_within_limit(record, activity);
  }
  if (found.report.works && node.life().awaited.empty()) {
    found.report.limit = allowed_work(record, activity);
  } else if (limit.evidence == Evidence::Counters && !limit.is_over) {
    found.report.limit.reset();  // no reading has confirmed it, so the observers' limits apply
  }
  const bool is_overdue = limit.evidence == Evidence::Queue || limit.evidence == Evidence::Reply;
  const bool rests = activity == Activity::Idle || activity == Activity::Stopped;
  if (limit.is_over) {
    found.state = State::Hung;
  } else if (is_overdue || (rests && found.since != kNever && !found.report.works)) {
    found.state = State::Stalled;
  } else if (activity == Activity::Preparing) {
    found.state = State::Preparing;
  } else if (progresses(node) || found.since != kNever) {
    found.state = State::Working;
  }
  return found;
}

/// Until the node has served, the limits of its start apply too.
Assessment with_start(const WorkRecord& record, Assessment found) {
  const ProcessRecord::Life& life = record.processes.life;
  if (life.served_at != kNever || found.state == State::Hung) return found;
  Assessment start = life.start.assess(life.usage, false, record.settings.hangs);
  if (start.state != State::Hung && start.deadline >= found.deadline) return found;
  start.report = std::move(found.report);  // StartReport tells the cluster of a start
  return start;
}

/// Since when this host's users or canaries have waited without a sign of life from the node.
/// Those that gave up within a minute still count. Returns kNever if none waits.
Time users_wait_since(const WorkRecord& record) {
  const Time late_at = record.ledger.newest(RequestLedger::Entry::CanaryLate);
  const Time gave_up_at = record.ledger.newest(RequestLedger::Entry::GivenUp);
  const Time now = std::max(record.balancer.polled_at, late_at);
  const Time recent = std::max(record.lived_at(), now - RequestLedger::kSpread);
  if (record.waiting() == 0 && std::max(late_at, gave_up_at) <= recent) return kNever;
  const Time began =
      gave_up_at > recent ? gave_up_at - record.balancer.progress.unanswered().longest : now;
  return std::max(std::min(record.assessment.since, began), record.lived_at());
}

/// Of a node whose processes this host does not see.
Assessment take_report(const WorkRecord& record) {
  if (!record.balancer.remote.is_stuck)
    return {.state = record.balancer.remote.prepares ? State::Preparing : State::Idle};
  return {.state = State::Hung, .evidence = Evidence::OwnHost, .since = record.lived_at()};
}

}  // namespace
}  // namespace assessing

Assessment assess(const WorkRecord& record) {
  using enum Assessment::State;
  Assessment found = record.processes.are_running
                         ? assessing::with_start(record, assessing::assess_processes(record))
                         : assessing::take_report(record);
  found.counters = assessing::assess_counters(record);
  if (found.counters.stall) {
    const Assessment& before = record.assessment;
    found.since = std::min({found.since, record.counters.still_since(), record.counters.probed_at(),
                            before.counters.stall ? before.since : kNever});
    if (found.state == Idle || found.state == Working) {
      found.state = Stalled;
      found.evidence = Assessment::Evidence::Counters;
    }
  }
  if (record.counters.is_asleep()) found.state = Asleep;
  found.report.state = found.state;
  // This may last only a second, so the cluster hears of it by ServerView::convicted instead.
  found.requests = assess_requests(record);
  if (found.requests.stall && (found.state == Idle || found.state == Working)) {
    found.state = Stalled;
    found.evidence = Assessment::Evidence::Requests;
  }
  found.since = std::min(found.since, assessing::users_wait_since(record));
  if (found.since == kNever) return found;
  if (found.state == Idle) found.state = Working;
  found.is_blocked = !record.probes.blocked.empty();
  if (found.is_blocked && found.state == Working && found.evidence == Assessment::Evidence::None) {
    found.state = Stalled;
    found.evidence = Assessment::Evidence::Blocked;
  }
  return found;
}

}  // namespace fettle::core
