// The part of NodeActivity that decides. activity_report.cc has the part that describes.
#include "core/detect/activity/node_activity.h"

#include <algorithm>
#include <utility>

#include "base/check.h"
#include "core/detect/engine_reading.h"

namespace fettle::core {
namespace {

/// Work must have waited so long without a break at resting processes.
constexpr Duration kWorkWaitsFor = std::chrono::seconds(10);
/// There are gaps between canaries, so a wait ends only after this time without work.
constexpr Duration kWaitEndsAfter = std::chrono::seconds(30);
/// A sample shows the second before it, and NVML a little more.
constexpr Duration kSampleLag = std::chrono::seconds(2);

}  // namespace

void NodeActivity::watch(const Watch& watch) {
  std::vector<std::string> units;
  std::ranges::transform(watch.parts, std::back_inserter(units), &PartSpec::unit);
  if (units != units_) *this = {};
  units_ = std::move(units);
  settings_ = watch.hangs;
  queues_.clear();
  for (const ProbeSpec& probe : watch.probes) {
    if (probe.options.contains("queue")) queues_[probe.name] = text_option(probe.options, "queue");
  }
  is_observer_ = std::ranges::count(watch.probes, From::Each, &ProbeSpec::from) > 0;
  if (std::ranges::count(watch.probes, life_.failing_probe, &ProbeSpec::name) == 0)
    life_.health_fails_since = kNever;
}

void NodeActivity::probed(const Question& question, const Sample& sample, Outcome seen) {
  constexpr double kUnavailable = 503;
  const bool health = question == Question{FaultClass::Service, From::Each};
  if (const auto queue = queues_.find(sample.probe); queue != queues_.end()) {
    if (const auto jobs = reading_in<double>(sample.readings, queue->second.c_str()))
      life_.queue.take(*jobs, sample.at, last().work.left_at);
  }
  canary_has_passed_ |= is_canary(question) && seen == Outcome::Pass;
  const bool serves = has_canary() ? is_canary(question) : health;
  if (serves && seen == Outcome::Pass && sample.at + sample.latency >= life_.opened_at)
    life_.served_at = std::min(life_.served_at, sample.at);
  if (!health || seen == Outcome::CannotProbe) return;
  const auto status = sample.readings.find("status");
  const bool fails =
      seen == Outcome::Timeout || (seen == Outcome::BadStatus && status != sample.readings.end() &&
                                   status->second == Value(kUnavailable));
  if (!fails && sample.probe != life_.failing_probe) return;
  if (seen == Outcome::Pass && life_.health_fails_since != kNever)
    life_.health_recovered_at = sample.at + sample.latency;
  life_.failing_probe = sample.probe;
  life_.health_is_silent = seen == Outcome::Timeout;
  track_since(life_.health_fails_since, fails, sample.at);
}

ActivityNeeds NodeActivity::read(Sample& sample, const CounterFacts& counters) {
  if (sample.host.life != 0 && sample.host.life != life_.id) begin_life(sample.host.life);
  if (counters.still_since != counters_.still_since) life_.usage.progressed(counters.read_before);
  counters_ = counters;
  owns_port_ |= sample.host.start.sight == Sight::Port;
  for (ProcessSample& one : std::exchange(sample.processes, {})) take(std::move(one));
  if (seen_busy_) sample.host.start.sight = std::max(sample.host.start.sight, Sight::Engine);
  if (sample.outcome != Outcome::Pass || sample.at - last().at > UsageMeter::kGapMax) {
    life_.report = {};
    return {};
  }
  follow_progress(last());
  follow_wait(Duration{0});  // other probes may have news since the last sample
  judge_standstill();
  update_report();
  add_readings(sample);
  add_start(sample);
  std::optional<Time> gpu_error_since;
  if (life_.wait.hung || life_.hangs_at_rest) {
    add_hang(sample);
  } else if (settings_.judges_work && !has_canary() && last().port_open) {
    const bool rests = life_.usage.idle_for() >= UsageMeter::kIdleFor;
    gpu_error_since =
        errors_.read(sample, {last().work, life_.opened_at, rests, settings_.hang_after});
  }
  const bool is_due = is_timed() && !life_.wait.hung && time_left() <= Duration{0};
  const bool waits = stands() || life_.health_fails_since != kNever || last().work_reported ||
                     life_.work.since() < last().at;
  return {.canary = life_.work.take_canary_request(),
          .counters = is_due && time_left() > -kSampleLag,
          .details = waits || life_.hangs_at_rest || life_.work.is_suspect(),
          .gpu_error_since = gpu_error_since};
}

void NodeActivity::begin_life(std::uint64_t id) {
  constexpr int kDoublingsMax = 3;
  if (life_.id != 0 && life_.hung_while_busy) doublings_ = std::min(doublings_ + 1, kDoublingsMax);
  life_ = {.id = id};
}

void NodeActivity::take(ProcessSample sample) {
  // Readings between samples that are closer together are too coarse to show busy processes.
  constexpr Duration kGapMin = std::chrono::milliseconds(500);
  if (sample.at - last().at < kGapMin) return;
  const ProcessSample before = last();
  life_.has_rested |= before.port_open && life_.usage.idle_for() >= WaitingWork::kSuspectAfter;
  if (judges_work()) add_users_work(sample);
  follow_progress(sample);
  take_usage(sample);
  follow_host(sample, before);
  const bool is_engine =
      ((sample.is_engine || seen_busy_) && sample.port_open) || sample.stopped_cpu;
  life_.work.take(sample, rests_for(), is_engine);
  follow_wait(sample.at - before.at);
  follow_start(before);
  judge_rest();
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
    return one.port_open && !one.requests_run && !one.canary_waits;
  };
  const bool may_poll =
      judges_work() && (life_.health_fails_since == kNever || !life_.health_is_silent);
  const bool shows_floor = may_poll && is_free(last()) && is_free(sample);
  life_.usage.take(sample, life_.hangs_at_rest, may_poll ? floor_.idle_cores() : 0);
  if (shows_floor) floor_.take(life_.usage.cores());
}

void NodeActivity::follow_host(const ProcessSample& sample, const ProcessSample& before) {
  using enum ActivitySign;
  const bool computes =
      life_.usage.cores() >= UsageMeter::kBusyCores && (life_.has_rested || sample.requests_run);
  seen_busy_ |= before.port_open && (computes || is_own_load(sample.gpu));
  if (sample.gpu_neighbour) gpu_doubts_[GpuNeighbour] = sample.at;
  if (sample.gpu == GpuUse::Unattributed) gpu_doubts_[GpuUnattributed] = sample.at;
  if (sample.gpu == GpuUse::Busy) gpu_doubts_.erase(GpuUnattributed);
}

void NodeActivity::follow_progress(const ProcessSample& sample) {
  // A node that has served so long after its restart is past the work at which it stood.
  constexpr Duration kRecoveredAfter = std::chrono::minutes(10);
  if (sample.port_open) life_.opened_at = std::min(life_.opened_at, sample.at);
  if (sample.served_at > life_.opened_at) life_.served_at = std::min(life_.served_at, sample.at);
  // One model's responses do not speak for another model whose counters stand.
  const Time responded = stands() ? Time{} : std::max(sample.served_at, sample.canary_responded);
  const Time progress = std::max(counters_.moved_after, responded);
  if (progress <= life_.progress_at) return;
  life_.progress_at = progress;
  life_.usage.progressed(progress);
  life_.hung_while_busy = false;
  life_.start_spun = {};
  if (life_.served_at <= sample.at - kRecoveredAfter) doublings_ = 0;
}

/// kNever: no work is known to wait.
Time NodeActivity::work_waits_since() const {
  Time since = std::min(life_.work.since(), life_.health_fails_since);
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
  const Time good_news = std::max(life_.progress_at, life_.health_recovered_at);
  // A node that stays busy may still be at the work of a client who has left.
  const bool may_wait =
      now - life_.waited_at < kWaitEndsAfter || rests_for() < WaitingWork::kSuspectAfter;
  const bool goes_on = may_wait && good_news < life_.waited_at - kSampleLag;
  if (since != kNever || goes_on) since = std::max(std::min(since, wait.since), life_.progress_at);
  if (counters_.still_since != kNever && counters_.are_fresh) since = counters_.still_since;
  if (since != wait.since) wait = {.since = since};
  if (since >= now) return;

  const Duration had_cpu = std::min({life_.usage.had_cpu_for(), passed, now - since});
  const Duration without_cpu = std::min(passed, now - since) - had_cpu;
  const bool prepares = !life_.usage.preparation().empty();
  wait.without_cpu += without_cpu;
  wait.prepared += prepares ? had_cpu : Duration{0};
  if (!prepares) wait.clock.count(busy_row(), had_cpu);
}

/// Whatever cannot be read counts as work.
void NodeActivity::follow_start(const ProcessSample& before) {
  const ProcessSample& sample = last();
  if (!sample.io || sample.io != before.io || !gpu_rests()) life_.start_worked_at = sample.at;
  const bool may_advance = !sample.io || life_.usage.prepared_at() == sample.at ||
                           (sample.waits_for_disk && before.waits_for_disk);
  life_.start_spun = may_advance ? Duration{0} : life_.start_spun + life_.usage.had_cpu_for();
}

void NodeActivity::judge_rest() {
  const Time now = last().at;
  const std::optional<AppliedLimit> limit = rest_limit();
  const bool rests = limit && std::min(rests_for(), now - life_.progress_at) >= limit->length;
  if (!rests || life_.hangs_at_rest) {
    life_.hangs_at_rest = rests && now - life_.waited_at < kWaitEndsAfter;
    return;
  }
  const bool stopped = is_stopped();
  const bool is_silent = life_.health_is_silent && !gpu_rests();
  const Time since =
      stopped ? life_.wait.since
              : std::min(life_.work.since(), is_silent ? life_.health_fails_since : kNever);
  const Duration least = limit->length > UsageMeter::kIdleFor ? limit->length : kWorkWaitsFor;
  const bool is_idle = last().has_details && !life_.usage.works_slowly_since(since);
  life_.hangs_at_rest = since <= now - least && (stopped || is_idle);
}

void NodeActivity::judge_standstill() {
  Wait& wait = life_.wait;
  const bool has_work = counters_.has_work || life_.health_fails_since != kNever;
  if (!is_timed() || !has_work || wait.since != counters_.still_since) {
    wait.hung = false;
    return;
  }
  // The counters must have been read after the limit was over.
  const bool is_over = time_left() + (last().at - counters_.read_at) <= Duration{0};
  const bool by_steps = counters_.limit.row == HangLimit::Steps;
  if (wait.hung || !is_over || time_left() > Duration{0}) return;
  wait.hung = by_steps;
  life_.hung_while_busy = activity() != Activity::Idle && activity() != Activity::Stopped;
  if (std::exchange(hung_in_prompt_, counters_.reads_prompt) != counters_.reads_prompt)
    doublings_ = 0;
}

bool NodeActivity::sees_engine() const {
  return last().is_whole && (last().is_engine || seen_busy_);
}

/// The same, or the operator takes them for the server, although they may be a proxy.
bool NodeActivity::sees_server() const {
  return sees_engine() || (judges_work() && last().is_whole && owns_port_);
}

/// A server that Fettle does not know may never take the canary's request.
bool NodeActivity::has_canary() const {
  return settings_.has_canary && (canary_has_passed_ || !settings_.judges_work);
}

bool NodeActivity::gpu_rests() const {
  return last().gpu == GpuUse::Idle || last().gpu == GpuUse::NoGpu;
}

/// A stopped process is not the engine if the node has made progress without it.
bool NodeActivity::is_stopped() const {
  // Until two readings show that the counters stand, another model's responses pass for progress.
  constexpr Duration kTwoReadings = std::chrono::seconds(12);
  const Time since = life_.usage.stopped_since();
  if (since == kNever) return false;
  if (stands() && counters_.has_work && counters_.still_since - kTwoReadings <= since) return true;
  return life_.progress_at - (2 * kSampleLag) <= since;
}

/// Two readings have shown the same counters, with work.
bool NodeActivity::stands() const {
  return counters_.are_fresh && counters_.still_since < counters_.read_at;
}

/// The counters stand, and have a limit that this host applies.
bool NodeActivity::is_timed() const {
  return stands() && sees_engine() && counters_.limit.row != HangLimit::Silence;
}

Duration NodeActivity::rests_for() const {
  const Duration idle = life_.usage.idle_for();
  if (!is_stopped()) return std::min(idle, last().at - life_.remote_data_at);
  return std::max(last().at - life_.usage.stopped_since(), gpu_rests() ? idle : Duration{0});
}

Activity NodeActivity::activity() const {
  // Counters are read every 5 s, and show only that they have moved since the reading before.
  constexpr Duration kProgressLasts = std::chrono::seconds(15);
  if (is_stopped()) return Activity::Stopped;
  const bool is_new = life_.progress_at >= life_.health_fails_since;
  if (is_new && last().at - life_.progress_at < kProgressLasts) return Activity::Progress;
  if (!life_.usage.preparation().empty()) return Activity::Preparing;
  if (gpu_rests() && life_.usage.idle_for() >= UsageMeter::kIdleFor) return Activity::Idle;
  // Without counters, a spin cannot be told from a long job.
  return busy_row() == HangLimit::Computing || !stands() ? Activity::Computing : Activity::Spinning;
}

HangLimit NodeActivity::busy_row() const {
  const GpuUse gpu = last().gpu;
  if (gpu == GpuUse::Unknown || (gpu == GpuUse::Idle && !life_.usage.cpu_rests()))
    return HangLimit::Computing;
  if (gpu == GpuUse::PartlyBusy && !last().gpu_neighbour) return HangLimit::Computing;
  const bool shared = gpu == GpuUse::Unattributed || (gpu != GpuUse::NoGpu && last().gpu_neighbour);
  return shared ? HangLimit::SharedGpu : HangLimit::Steps;
}

HangClock::Patience NodeActivity::patience() const {
  const int factor = counters_.reads_prompt == hung_in_prompt_ ? 1 << doublings_ : 1;
  const auto [row, length] = counters_.limit;
  if (is_timed() && row == HangLimit::Steps) return {.steps = length, .factor = factor};
  if (is_timed()) return {.least = length, .factor = factor};
  if (!counters_.exist || row == HangLimit::Silence) return {.least = settings_.hang_after};
  return {.least = std::max(length, row_of(HangLimit::Computing).length), .factor = factor};
}

/// Of a wait at a busy node.
Duration NodeActivity::time_left() const {
  const Duration capped = settings_.hang_after - (last().at - life_.wait.since);
  if (!life_.usage.preparation().empty()) return capped;
  return std::min(capped, life_.wait.clock.left(busy_row(), patience()));
}

/// Nothing: resting processes would prove nothing.
std::optional<AppliedLimit> NodeActivity::rest_limit() const {
  const AppliedLimit idle{HangLimit::Idle, UsageMeter::kIdleFor};
  if (is_stopped()) return idle;
  if (!sees_server() || !last().port_open || !life_.usage.preparation().empty())
    return std::nullopt;
  const Duration computing = row_of(HangLimit::Computing).length;
  // Without a canary or counters, nothing shows that it does not wait for a remote service.
  const bool may_wait =
      (!has_canary() && !counters_.exist) || !sees_engine() || life_.queue.has_jobs(last().at);
  const Duration usual = kStepsOfAHang * last().work.longest_response;
  const Duration steps = may_wait ? usual : counters_.limit.length;
  const Duration longer = std::min(std::max(computing, steps), settings_.hang_after);
  if (gpu_rests()) {
    // An operator's canary may wait behind such a job.
    const Duration least = judges_work() ? std::max(idle.length, usual) : idle.length;
    return AppliedLimit{HangLimit::Idle,
                        may_wait ? longer : std::min(least, std::max(longer, idle.length))};
  }
  const bool is_silent = life_.health_fails_since != kNever && life_.health_is_silent;
  if (last().gpu != GpuUse::Unknown || !is_silent) return std::nullopt;
  return AppliedLimit{HangLimit::Computing, longer};
}

bool NodeActivity::works() const {
  const Activity is = activity();
  if (life_.wait.hung || life_.hangs_at_rest || is == Activity::Idle || is == Activity::Stopped)
    return false;
  if (is == Activity::Progress) return true;
  // The reading of the counters that confirms a hang comes just after the limit.
  if (time_left() <= (is_timed() ? -kSampleLag : Duration{0})) return false;
  if (is == Activity::Preparing || is_timed() || life_.wait.prepared >= kWorkWaitsFor) return true;
  const Duration idle = life_.usage.idle_for();
  const Time busy_at = last().at - idle - (kSampleLag / 2);
  if (life_.health_fails_since == kNever)
    return busy_at > life_.wait.since && is_observer_ && !counters_.exist && sees_server();
  // A health path may fail before the first sign of a compilation can be read.
  if (last().at - life_.health_fails_since < kWorkWaitsFor && idle < kSampleLag / 2) return true;
  return life_.health_is_silent && (busy_at > life_.health_fails_since || !gpu_rests());
}

}  // namespace fettle::core
