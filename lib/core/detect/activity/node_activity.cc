// The part of NodeActivity that follows the samples. activity_rules.cc has the part that decides,
// and activity_report.cc the one that describes.
#include "core/detect/activity/node_activity.h"

#include <algorithm>
#include <utility>

#include "core/detect/engine_reading.h"

namespace fettle::core {

void NodeActivity::watch(const Watch& watch) {
  std::vector<std::string> units;
  std::ranges::transform(watch.parts, std::back_inserter(units), &PartSpec::unit);
  if (units != units_) *this = NodeActivity(*record_);
  units_ = std::move(units);
  spans_hosts_ = std::ranges::any_of(
      watch.parts, [&](const PartSpec& part) { return part.host != watch.parts.front().host; });
  settings_ = watch.hangs;
  counter_options_.reset();
  const Texts queues_before = std::exchange(queues_, {});
  for (const ProbeSpec& probe : watch.probes) {
    if (probe.options.contains("queue")) queues_[probe.name] = text_option(probe.options, "queue");
    if (is_progress(probe.question()) && probe.affects != Affects::None && !counter_options_)
      counter_options_ = probe.options;
  }
  if (queues_ != queues_before) {
    life_.queue = {};
    record_->activity.queue_stalls = false;
  }
  is_observer_ = std::ranges::count(watch.probes, From::Each, &ProbeSpec::from) > 0;
}

void NodeActivity::probed(const Question& question, const Sample& sample, Outcome seen) {
  if (const auto queue = queues_.find(sample.probe); queue != queues_.end()) {
    if (const auto jobs = reading_in<double>(sample.readings, queue->second.c_str()))
      take_queue(*jobs, sample.at);
  }
  canary_has_passed_ |= is_canary(question) && seen == Outcome::Pass;
  const bool serves =
      has_canary() ? is_canary(question) : question == Question{FaultClass::Service, From::Each};
  if (serves && seen == Outcome::Pass && sample.at + sample.latency >= life_.opened_at)
    life_.served_at = std::min(life_.served_at, sample.at);
}

ActivityNeeds NodeActivity::read(Sample& sample) {
  if (sample.host.life != 0 && sample.host.life != life_.id) begin_life(sample.host.life);
  owns_port_ |= sample.host.start.sight == Sight::Port;
  const auto head = sample.host.part.lives.find(units_.empty() ? "" : units_.front());
  const std::uint64_t head_life = head == sample.host.part.lives.end() ? 0 : head->second;
  record_->parts.follow(sample.at, head_life, life_.progress_at);
  for (ProcessSample& one : std::exchange(sample.processes, {})) take(std::move(one));
  record_->parts.follow(sample.at, head_life, life_.progress_at);
  sample.host.part.served_with = record_->parts.served_with();
  if (seen_busy_) sample.host.start.sight = std::max(sample.host.start.sight, Sight::Engine);
  if (sample.outcome != Outcome::Pass || sample.at - last().at > UsageMeter::kGapMax) {
    life_.report = {};
    if (is_death(sample.outcome)) record_->activity.prepares = false;
    return {};
  }
  queued_jobs_ = life_.queue.has_jobs(sample.at) ? life_.queue.jobs() : 0;
  follow_progress(last());
  follow_wait(Duration{0});  // other probes may have news since the last sample
  decide();
  update_report();
  add_readings(sample);
  add_part_report(sample);
  life_.start.describe(life_.usage, life_.served_at != kNever, sample);
  std::optional<Time> gpu_error_since;
  if (life_.hang != Hang::None || queue_is_overdue() || reply_is_overdue()) {
    add_hang(sample);
  } else if (settings_.judges_work && !has_canary() && last().port_open) {
    gpu_error_since = errors_.read(
        sample, {last().work, life_.opened_at, life_.usage.idle_for(), settings_.hang_after});
  }
  enter_in_record(sample);
  const bool is_due = is_timed() && !hangs_by_counters() && time_left() <= Duration{0};
  const bool waits = stands() || health().fails_since != kNever || last().work_reported ||
                     life_.work.since() < last().at;
  const bool has_new_worker = record_->parts.take_canary_request(sample.at);
  return {.canary = life_.work.take_canary_request() || has_new_worker,
          .counters = is_due && time_left() > -UsageMeter::kSampleLag,
          .details = waits || life_.hang == Hang::AtRest || life_.work.is_suspect(),
          .gpu_error_since = gpu_error_since};
}

void NodeActivity::begin_life(std::uint64_t id) {
  constexpr int kDoublingsMax = 3;
  if (life_.id != 0 && life_.hung_while_busy) doublings_ = std::min(doublings_ + 1, kDoublingsMax);
  life_ = {.id = id};
  jobs_before_start_ = std::max(jobs_before_start_, std::exchange(queued_jobs_, 0));
  record_->probes.health = {};
}

/// A queue that is no shorter after a start may be kept on disk.
void NodeActivity::take_queue(double jobs, Time at) {
  constexpr double kJobsMax = 1e9;
  life_.queue.take(jobs, at, last().work);
  const double before = std::exchange(jobs_before_start_, 0);
  if (before < 1 || jobs >= before) return;
  record_->activity.dropped_jobs = static_cast<std::uint64_t>(std::min(before, kJobsMax));
  record_->activity.dropped_at = at;
}

void NodeActivity::take(ProcessSample sample) {
  // Readings between samples that are closer together are too coarse to show busy processes.
  constexpr Duration kGapMin = std::chrono::milliseconds(500);
  if (sample.at - last().at < kGapMin) return;
  const ProcessSample before = last();
  life_.has_rested |= before.port_open && life_.usage.idle_for() >= WaitingWork::kSuspectAfter;
  if (judges_work()) add_users_work(sample);
  follow_progress(sample);
  RemoteActivity remote = record_->parts.activity(sample.at);
  sample.gpu_neighbour |= remote.signs.contains(ActivitySign::GpuNeighbour);
  if (remote.signs.contains(ActivitySign::CpuNeighbour))
    sample.core_wait = std::max(sample.core_wait, UsageMeter::kCrowdedFrom);
  take_usage(sample);
  life_.usage.add_remote(std::move(remote));
  follow_host(sample, before);
  const bool is_engine =
      ((sample.is_engine || seen_busy_) && sample.port_open) || sample.stopped_cpu;
  // The workers' rest is reported late, so the head's own calls for the canary.
  const Duration rests_here = spans_hosts_ ? life_.usage.idle_here_for() : Duration{0};
  // Users may have entered at a worker's host.
  sample.requests_run |= spans_hosts_ && stands() && counters().has_certain_work();
  life_.work.take(sample, std::max(rests_for(), rests_here), is_engine);
  follow_wait(sample.at - before.at);
  follow_awaited_reply();
  life_.start.take(life_.usage, before);
  decide();
  life_.worker.take(life_.usage, life_.state == Activity::Preparing);
}

/// Without counters, nothing but the waiting requests and jobs shows that the node has work.
void NodeActivity::add_users_work(ProcessSample& sample) {
  const bool is_queued = life_.queue.has_jobs(sample.at);
  sample.requests_run = sample.work.waits_since != kNever || is_queued;
  sample.requests_wait = sample.requests_wait || sample.requests_run;
  if (sample.loaded_bytes > 0) life_.remote_data_at = sample.at;
  if (!is_queued) return;
  sample.served_at = life_.queue.moved_at();
  sample.canary_responded = {};  // a canary may pass by the queue
}

/// A server whose health path is blocked polls nothing, so all of its CPU is work then.
void NodeActivity::take_usage(const ProcessSample& sample) {
  const auto is_free = [](const ProcessSample& one) {
    return one.port_open && !one.requests_run && !one.work.is_used_elsewhere && !one.canary_waits;
  };
  const bool may_poll = judges_work() && (health().fails_since == kNever || !health().is_silent);
  const bool shows_floor = may_poll && is_free(last()) && is_free(sample);
  life_.usage.take(sample, life_.hang == Hang::AtRest, may_poll ? floor_.idle_cores() : 0);
  if (shows_floor) floor_.take(life_.usage.cores());
}

void NodeActivity::follow_host(const ProcessSample& sample, const ProcessSample& before) {
  using enum ActivitySign;
  const bool computes =
      life_.usage.cores() >= UsageMeter::kBusyCores && (life_.has_rested || sample.requests_run);
  seen_busy_ |= before.port_open && (computes || is_own_load(sample.gpu));
  if (sample.gpu_neighbour) gpu_doubts_[GpuNeighbour] = sample.at;
  if (gpu() == GpuUse::Unattributed) gpu_doubts_[GpuUnattributed] = sample.at;
  if (gpu() == GpuUse::Busy) gpu_doubts_.erase(GpuUnattributed);
}

void NodeActivity::follow_progress(const ProcessSample& sample) {
  // A node that has served so long after its restart is past the work at which it stood.
  constexpr Duration kRecoveredAfter = std::chrono::minutes(10);
  if (sample.port_open) life_.opened_at = std::min(life_.opened_at, sample.at);
  if (sample.served_at > life_.opened_at) life_.served_at = std::min(life_.served_at, sample.at);
  // A worker's host that sends no canary goes by the cluster's verdict.
  if (record_->parts.role() == PartsWatch::Role::Worker && !is_observer_ && sample.port_open &&
      !sample.may_start)
    life_.served_at = std::min(life_.served_at, sample.at);
  // One model's responses do not speak for another model whose counters stand.
  const Time responded = stands() ? Time{} : std::max(sample.served_at, sample.canary_responded);
  const Time progress = std::max(counters().moved_after(), responded);
  if (progress <= life_.progress_at) return;
  life_.progress_at = progress;
  // Another host dates its responses only to a minute, and a compilation may have begun since.
  if (sample.at - progress > SharedWork::kLastsFor) return;
  life_.usage.progressed(progress);
  life_.hung_while_busy = false;
  life_.start.progressed();
  if (life_.served_at <= sample.at - kRecoveredAfter) doublings_ = 0;
}

/// kNever: no work is known to wait.
Time NodeActivity::work_waits_since() const {
  Time since = std::min(life_.work.since(), health().fails_since);
  // No canary could pass at a stopped engine, even if none is sent.
  if (has_canary() && last().port_open && is_stopped())
    since = std::min(since, life_.usage.stopped_since());
  // At a node that rests, a running request may only wait for its client.
  const bool computes = last().requests_run && rests_for() < WaitingWork::kSuspectAfter;
  return computes || last().work_reported ? std::min(since, last().at) : since;
}

void NodeActivity::follow_wait(Duration passed) {
  const Time now = last().at;
  Wait& wait = life_.wait;
  Time since = work_waits_since();
  if (since != kNever) life_.waited_at = now;
  const Time good_news = std::max(life_.progress_at, health().recovered_at);
  // A node that stays busy may still be at the work of a client who has left.
  const bool may_wait =
      now - life_.waited_at < WaitingWork::kEndsAfter || rests_for() < WaitingWork::kSuspectAfter;
  const bool goes_on = may_wait && good_news < life_.waited_at - UsageMeter::kSampleLag;
  if (since != kNever || goes_on) since = std::max(std::min(since, wait.since), life_.progress_at);
  if (counters().still_since() != kNever && counters().steps.is_fresh(now))
    since = counters().still_since();
  if (since != wait.since) wait = {.since = since};
  if (since >= now) return;

  const Duration had_cpu = std::min({life_.usage.had_cpu_for(), passed, now - since});
  const Duration without_cpu = std::min(passed, now - since) - had_cpu;
  const bool prepares = !life_.usage.preparation().empty();
  wait.without_cpu += without_cpu;
  wait.prepared += prepares ? had_cpu : Duration{0};
  if (!prepares) wait.clock.count(busy_row(), had_cpu);
}

/// Only a request that was sent for the waiting work explains a rest. A connection to another host
/// may lead to one of the node's own parts, if it has any there.
void NodeActivity::follow_awaited_reply() {
  constexpr Duration kWaitShowsWithin = std::chrono::seconds(5);
  const ProcessSample& sample = last();
  const Time since = std::min({life_.wait.since, sample.work.waits_since, health().fails_since});
  if (since != kNever && !sample.has_details) return;
  // The job that runs may be far older than those in the queue.
  const Duration lead = life_.queue.has_jobs(sample.at) ? settings_.hang_after : kWaitShowsWithin;
  const bool may_await = !has_canary() && !counters().exist() && !spans_hosts_ && !is_stopped() &&
                         life_.usage.idle_for() >= UsageMeter::kSampleLag;
  const bool awaits = may_await && since != kNever && sample.asked_at >= since - lead;
  // The job goes on, and has its limits anew.
  if (awaits_reply() && !awaits && since != kNever) life_.progress_at = sample.at;
  life_.awaited = awaits ? sample.asked_peer : "";
}

const CounterRecord& NodeActivity::counters() const {
  static const CounterRecord kNone;
  return counter_options_ ? record_->counters : kNone;
}

AppliedLimit NodeActivity::counters_limit() const {
  return counter_options_ && counters().exist() ? counters().steps.limit(*counter_options_)
                                                : AppliedLimit{};
}

bool NodeActivity::sees_engine() const {
  return last().is_whole && knows_all_parts() && (last().is_engine || seen_busy_);
}

/// The same, or the operator takes them for the server, although they may be a proxy.
bool NodeActivity::sees_server() const {
  return sees_engine() || (judges_work() && last().is_whole && knows_all_parts() && owns_port_);
}

/// A server that Fettle does not know may never take the canary's request.
bool NodeActivity::has_canary() const {
  return settings_.has_canary && (canary_has_passed_ || !settings_.judges_work);
}

}  // namespace fettle::core
