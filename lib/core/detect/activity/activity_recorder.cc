// The part of ActivityRecorder that follows the samples. activity_report.cc has the part that
// describes.
#include "core/detect/activity/activity_recorder.h"

#include <algorithm>
#include <utility>

#include "core/detect/activity/assess.h"
#include "core/detect/engine_reading.h"

namespace fettle::core {

void ActivityRecorder::watch(const Watch& watch) {
  std::vector<std::string> units;
  std::ranges::transform(watch.parts, std::back_inserter(units), &PartSpec::unit);
  if (units != units_) *this = ActivityRecorder(*record_);
  units_ = std::move(units);
  record_->settings = NodeSettings::of(watch);
  const Texts queues_before = std::exchange(queues_, {});
  for (const ProbeSpec& probe : watch.probes) {
    if (probe.options.contains("queue")) queues_[probe.name] = text_option(probe.options, "queue");
  }
  if (queues_ != queues_before) {
    life().queue = {};
    record_->activity.queue_stalls = false;
  }
}

void ActivityRecorder::probed(const Question& question, const Sample& sample, Outcome seen) {
  if (const auto queue = queues_.find(sample.probe); queue != queues_.end()) {
    if (const auto jobs = reading_in<double>(sample.readings, queue->second.c_str()))
      take_queue(*jobs, sample.at);
  }
  record_->processes.canary_has_passed |= is_canary(question) && seen == Outcome::Pass;
  const bool serves = node_.has_canary() ? is_canary(question)
                                         : question == Question{FaultClass::Service, From::Each};
  if (serves && seen == Outcome::Pass && sample.at + sample.latency >= life().opened_at)
    life().served_at = std::min(life().served_at, sample.at);
}

ActivityNeeds ActivityRecorder::read(Sample& sample) {
  if (sample.host.life != 0 && sample.host.life != life().id) begin_life(sample.host.life);
  record_->processes.owns_port |= sample.host.start.sight == Sight::Port;
  const auto head = sample.host.part.lives.find(units_.empty() ? "" : units_.front());
  const std::uint64_t head_life = head == sample.host.part.lives.end() ? 0 : head->second;
  record_->parts.follow(sample.at, head_life, life().progress_at);
  for (ProcessSample& one : std::exchange(sample.processes, {})) take(std::move(one));
  record_->parts.follow(sample.at, head_life, life().progress_at);
  sample.host.part.served_with = record_->parts.served_with();
  if (record_->processes.seen_busy)
    sample.host.start.sight = std::max(sample.host.start.sight, Sight::Engine);
  if (sample.outcome != Outcome::Pass || sample.at - last().at > UsageMeter::kGapMax) {
    notes_.report = {};
    if (is_death(sample.outcome) || sample.outcome == Outcome::Nothing) {
      record_->processes.are_running = record_->activity.prepares = false;
      record_->assessment = assess(*record_);
    }
    return {};
  }
  queued_jobs_ = life().queue.has_jobs(sample.at) ? life().queue.jobs() : 0;
  follow_progress(last());
  follow_wait(Duration{0});  // other probes may have news since the last sample
  assess_anew();
  update_report();
  add_readings(sample);
  add_part_report(sample);
  life().start.describe(life().usage, life().served_at != kNever, settings(), sample);
  using enum Assessment::Evidence;
  ActivityNeeds needs = needs_of_wait();
  needs.canary |= record_->parts.take_canary_request(sample.at);
  if (is_hung() || assessment().evidence == Queue || assessment().evidence == Reply) {
    add_hang(sample);
  } else if (settings().judges_work && !node_.has_canary() && last().port_open) {
    needs.gpu_error_since = errors_.read(
        sample, {last().work, life().opened_at, life().usage.idle_for(), settings().hang_after});
  }
  enter_in_record(sample);
  return needs;
}

ActivityNeeds ActivityRecorder::needs_of_wait() {
  const Time now = last().at;
  const Time deadline = assessment().deadline;
  const bool is_due = assessment().evidence == Assessment::Evidence::Counters && !is_hung() &&
                      deadline <= now && now - deadline < UsageMeter::kSampleLag;
  const bool waits = node_.counters_stand() || node_.health().fails_since != kNever ||
                     last().work_reported || life().work.since() < now;
  const bool part_waits =
      record_->balancer.open.has_waiting_part(now) || !record_->elsewhere.waiting_parts().empty();
  // A stall counts from the first reading that shows it, so work that shows no progress at this
  // host calls for one. The last reading may be from before that work came.
  constexpr Duration kPause = std::chrono::seconds(1);
  const Progress& requests = record_->balancer.progress;
  const CounterRecord& counters = node_.counters();
  const bool has_work =
      counters.newest().requests() > 0 || requests.waits().open_since <= now - kPause;
  const bool is_seen = !record_->elsewhere.are_used() && now - requests.newest().served < kPause;
  const bool may_miss_stall = has_work && !is_seen && !node_.counters_stand() &&
                              counters.steps.is_fresh(now) &&
                              now - counters.probed_at() >= std::chrono::milliseconds(1500);
  return {.canary = life().work.take_canary_request(),
          .counters = is_due || may_miss_stall,
          .details = waits || part_waits || life().work.is_suspect() ||
                     assessment().hangs_by(Assessment::Evidence::Rest)};
}

/// A node that stands again at the same kind of work after its restart may only be slow there.
void ActivityRecorder::assess_anew() {
  ProcessRecord& processes = record_->processes;
  processes.are_running = true;
  record_->assessment = assess(*record_);
  const bool counters_hang = assessment().hangs_by(Assessment::Evidence::Counters);
  if (std::exchange(notes_.counters_hung, counters_hang) || !counters_hang) return;
  const Activity activity = assessment().report.is;
  notes_.hung_while_busy = activity != Activity::Idle && activity != Activity::Stopped;
  const bool reads_prompt = node_.counters().steps.reads_prompt();
  if (std::exchange(processes.hung_in_prompt, reads_prompt) != reads_prompt)
    processes.doublings = 0;
}

void ActivityRecorder::begin_life(std::uint64_t id) {
  constexpr int kDoublingsMax = 3;
  if (life().id != 0 && notes_.hung_while_busy)
    record_->processes.doublings = std::min(record_->processes.doublings + 1, kDoublingsMax);
  life() = {.id = id, .start = life().start.successor()};
  notes_ = {};
  record_->assessment = {};
  jobs_before_start_ = std::max(jobs_before_start_, std::exchange(queued_jobs_, 0));
  record_->probes.health = {};
}

/// A queue that is no shorter after a start may be kept on disk.
void ActivityRecorder::take_queue(double jobs, Time at) {
  constexpr double kJobsMax = 1e9;
  life().queue.take(jobs, at, last().work);
  const double before = std::exchange(jobs_before_start_, 0);
  if (before < 1 || jobs >= before) return;
  record_->activity.dropped_jobs = static_cast<std::uint64_t>(std::min(before, kJobsMax));
  record_->activity.dropped_at = at;
}

void ActivityRecorder::take(ProcessSample sample) {
  // Readings between samples that are closer together are too coarse to show busy processes.
  constexpr Duration kGapMin = std::chrono::milliseconds(500);
  if (sample.at - last().at < kGapMin) return;
  const ProcessSample before = last();
  notes_.has_rested |= before.port_open && life().usage.idle_for() >= WaitingWork::kSuspectAfter;
  if (sample.loaded_bytes > 0) life().remote_data_at = sample.at;
  if (node_.judges_work()) add_users_work(sample);
  follow_progress(sample);
  RemoteActivity remote = record_->parts.activity(sample.at);
  sample.gpu_neighbour |= remote.signs.contains(ActivitySign::GpuNeighbour);
  if (remote.signs.contains(ActivitySign::CpuNeighbour))
    sample.core_wait = std::max(sample.core_wait, UsageMeter::kCrowdedFrom);
  take_usage(sample);
  life().usage.add_remote(std::move(remote));
  follow_host(sample, before);
  log_usage(sample, before);
  const bool is_engine = ((sample.is_engine || record_->processes.seen_busy) && sample.port_open) ||
                         sample.stopped_cpu;
  // The workers' rest is reported late, so the head's own calls for the canary.
  const Duration rests_here =
      record_->settings.spans_hosts ? life().usage.idle_here_for() : Duration{0};
  // Users may have entered at a worker's host.
  sample.requests_run |= record_->settings.spans_hosts && node_.counters_stand() &&
                         node_.counters().has_certain_work();
  life().work.take(sample, std::max(node_.rests_for(), rests_here), is_engine);
  follow_wait(sample.at - before.at);
  follow_awaited_reply();
  life().start.take(life().usage, before, settings());
  assess_anew();
  notes_.worker.take(life().usage, assessment().report.is == Activity::Preparing);
}

/// Without counters, nothing but the waiting requests and jobs shows that the node has work.
void ActivityRecorder::add_users_work(ProcessSample& sample) {
  const bool is_queued = life().queue.has_jobs(sample.at);
  sample.requests_run = sample.work.waits_since != kNever || is_queued;
  sample.requests_wait = sample.requests_wait || sample.requests_run;
  if (!is_queued) return;
  sample.served_at = life().queue.moved_at();
  sample.canary_responded = {};  // a canary may pass by the queue
}

/// A server whose health path is blocked polls nothing, so all of its CPU is work then.
void ActivityRecorder::take_usage(const ProcessSample& sample) {
  const auto is_free = [](const ProcessSample& one) {
    return one.port_open && !one.requests_run && !one.work.is_used_elsewhere && !one.canary_waits;
  };
  const bool may_poll =
      node_.judges_work() && (node_.health().fails_since == kNever || !node_.health().is_silent);
  const bool shows_floor = may_poll && is_free(last()) && is_free(sample);
  life().usage.take(sample, assessment().hangs_by(Assessment::Evidence::Rest),
                    may_poll ? floor_.idle_cores() : 0);
  if (shows_floor) floor_.take(life().usage.cores());
}

void ActivityRecorder::log_usage(const ProcessSample& sample, const ProcessSample& before) {
  const UsageMeter& usage = life().usage;
  const Duration passed = sample.at - before.at;
  if (passed > UsageMeter::kGapMax || sample.cpu < before.cpu) return;
  const bool is_visible = sample.is_whole && sample.port_open && !record_->settings.spans_hosts &&
                          (node_.sees_engine() || record_->processes.owns_port) &&
                          usage.gpu() != GpuUse::Unknown && (sample.io || !sample.has_details);
  using enum UsageSecond::Seen;
  const Duration front_cpu = sample.front_cpu - before.front_cpu;
  const double share = seconds_in(passed) / seconds_in(UsageMeter::kIdleFor);
  // While a request waits, the counters are read up to twice a second, and the engine responds.
  constexpr Duration kForReading = std::chrono::milliseconds(3);
  const CounterRecord& counters = record_->counters;
  const int readings =
      (counters.read_at() >= before.at ? 1 : 0) + (counters.read_before() >= before.at ? 1 : 0);
  const UsageSecond::Seen seen = sample.has_details ? Wholly : Coarsely;
  life().log.add(
      {.from = before.at,
       .until = sample.at,
       .seen = is_visible ? seen : Partly,
       .cpu = sample.cpu - before.cpu - front_cpu,
       .front_cpu = front_cpu,
       .idle_cpu = in_duration(share * seconds_in(usage.idle_cpu())) + (readings * kForReading),
       .gpu_works = !usage.gpu_rests(),
       .loads = usage.has_new_sign() || sample.waits_for_disk ||
                sample.disk_reads != before.disk_reads || sample.loaded_bytes > 0,
       .runnable = sample.runnable,
       .is_awaited = !record_->balancer.open.requests().empty() ||
                     !record_->elsewhere.waiting_parts().empty()});
}

void ActivityRecorder::follow_host(const ProcessSample& sample, const ProcessSample& before) {
  using enum ActivitySign;
  const bool computes =
      life().usage.cores() >= UsageMeter::kBusyCores && (notes_.has_rested || sample.requests_run);
  record_->processes.seen_busy |= before.port_open && (computes || is_own_load(sample.gpu));
  if (sample.gpu_neighbour) gpu_doubts_[GpuNeighbour] = sample.at;
  if (life().usage.gpu() == GpuUse::Unattributed) gpu_doubts_[GpuUnattributed] = sample.at;
  if (life().usage.gpu() == GpuUse::Busy) gpu_doubts_.erase(GpuUnattributed);
}

void ActivityRecorder::follow_progress(const ProcessSample& sample) {
  // A node that has served so long after its restart is past the work at which it stood.
  constexpr Duration kRecoveredAfter = std::chrono::minutes(10);
  if (sample.port_open) life().opened_at = std::min(life().opened_at, sample.at);
  if (sample.served_at > life().opened_at) life().served_at = std::min(life().served_at, sample.at);
  // A worker's host that sends no canary goes by the cluster's verdict.
  if (record_->parts.role() == PartsWatch::Role::Worker && !record_->settings.is_observer &&
      sample.port_open && !sample.may_start)
    life().served_at = std::min(life().served_at, sample.at);
  // One model's responses do not speak for another model whose counters stand.
  const Time responded =
      node_.counters_stand() ? Time{} : std::max(sample.served_at, sample.canary_responded);
  const Time progress = std::max(node_.counters().moved_after(), responded);
  if (progress <= life().progress_at) return;
  life().progress_at = progress;
  // Another host dates its responses only to a minute, and a compilation may have begun since.
  if (sample.at - progress > SharedWork::kLastsFor) return;
  life().usage.progressed(progress);
  notes_.hung_while_busy = false;
  life().start.progressed();
  if (life().served_at <= sample.at - kRecoveredAfter) record_->processes.doublings = 0;
}

/// kNever: no work is known to wait.
Time ActivityRecorder::work_waits_since() const {
  Time since = std::min(life().work.since(), node_.health().fails_since);
  // No canary could pass at a stopped engine, even if none is sent.
  if (node_.has_canary() && last().port_open && node_.is_stopped())
    since = std::min(since, life().usage.stopped_since());
  // At a node that rests, a running request may only wait for its client.
  const bool computes = last().requests_run && node_.rests_for() < WaitingWork::kSuspectAfter;
  const bool waits = computes || last().work_reported || node_.users_wait_for_processes();
  return waits ? std::min(since, last().at) : since;
}

void ActivityRecorder::follow_wait(Duration passed) {
  const Time now = last().at;
  ProcessRecord::Wait& wait = life().wait;
  Time since = work_waits_since();
  if (since != kNever) life().waited_at = now;
  const Time good_news = std::max(life().progress_at, node_.health().recovered_at);
  // A node that stays busy may still be at the work of a client who has left.
  const bool may_wait = now - life().waited_at < WaitingWork::kEndsAfter ||
                        node_.rests_for() < WaitingWork::kSuspectAfter;
  const bool goes_on = may_wait && good_news < life().waited_at - UsageMeter::kSampleLag;
  if (since != kNever || goes_on) since = std::max(std::min(since, wait.since), life().progress_at);
  if (node_.counters().still_since() != kNever && node_.counters().steps.is_fresh(now))
    since = node_.counters().still_since();
  if (since != wait.since) wait = {.since = since};
  if (since >= now) return;

  const Duration had_cpu = std::min({life().usage.had_cpu_for(), passed, now - since});
  wait.without_cpu += std::min(passed, now - since) - had_cpu;
  count_wait(had_cpu);
}

/// The time between two signs of a preparation counts against no limit. The time after the last one
/// does, once no further sign has come. So the time that a sign earns is not added to the limit.
/// What is left of the limit is always enough for one step.
void ActivityRecorder::count_wait(Duration had_cpu) {
  ProcessRecord::Wait& wait = life().wait;
  if (!life().usage.preparation().empty()) {
    wait.prepared += had_cpu;
    wait.since_sign = life().usage.has_new_sign() ? Duration{0} : wait.since_sign + had_cpu;
    return;
  }
  const HangLimit row = node_.busy_row();
  if (wait.since_sign > Duration{0}) {
    const HangClock::Patience patience = node_.patience();
    const Duration spare =
        wait.clock.left(row, patience) - (patience.limit_of(row) / kStepsOfAHang);
    wait.clock.count(row, std::clamp(spare, Duration{0}, std::exchange(wait.since_sign, {})));
  }
  wait.clock.count(row, had_cpu);
}

/// Only a request that was sent for the waiting work explains a rest. A connection to another host
/// may lead to one of the node's own parts, if it has any there.
void ActivityRecorder::follow_awaited_reply() {
  const ProcessSample& sample = last();
  const Time since =
      std::min({life().wait.since, sample.work.waits_since, node_.health().fails_since});
  if (since != kNever && !sample.has_details) return;
  // The job that runs may be far older than those in the queue.
  const Duration lead =
      life().queue.has_jobs(sample.at) ? settings().hang_after : ProcessSigns::kWaitShowsWithin;
  const bool may_await = !node_.has_canary() && !node_.counters().exist() &&
                         !record_->settings.spans_hosts && !node_.is_stopped() &&
                         life().usage.idle_for() >= UsageMeter::kSampleLag;
  const bool awaits = may_await && since != kNever && sample.asked_at >= since - lead;
  // The job goes on, and has its limits anew.
  if (!life().awaited.empty() && !awaits && since != kNever) life().progress_at = sample.at;
  life().awaited = awaits ? sample.asked_peer : "";
}

}  // namespace fettle::core
