// The part of NodeActivity that describes its reading: to the cluster, to playbooks and to
// operators.
#include <algorithm>
#include <cmath>

#include "core/detect/activity/node_activity.h"
#include "core/detect/engine_reading.h"
#include "core/detect/host_readings.h"

namespace fettle::core {
namespace {

/// Each change of a report costs a log entry. So shorter waits are not reported, details change at
/// most once in this time, and times are rounded to it.
constexpr Duration kActivityGrain = std::chrono::seconds(10);

Duration whole_seconds_of(Duration length) {
  return std::chrono::floor<std::chrono::seconds>(length);
}

std::optional<ActivitySign> sign_of(GpuUse gpu) {
  switch (gpu) {
    case GpuUse::Busy:
      return ActivitySign::GpuWorks;
    case GpuUse::PartlyBusy:
      return ActivitySign::SomeGpusWork;
    case GpuUse::Idle:
      return ActivitySign::GpuRests;
    case GpuUse::Unknown:
      return ActivitySign::GpuUnreadable;
    case GpuUse::Unattributed:
      return ActivitySign::GpuUnattributed;
    case GpuUse::NoGpu:
      break;
  }
  return std::nullopt;
}

}  // namespace

/// The wait is worth a report. A compiler or a load explains even a short one.
bool NodeActivity::matters() const {
  if (life_.wait.since == kNever) return false;
  if (life_.hang != Hang::None || health().fails_since != kNever) return true;
  const auto& signs = life_.usage.preparation();
  const bool loads =
      signs.contains(ActivitySign::Compiler) || signs.contains(ActivitySign::DataMoved);
  if (loads && life_.work.since() != kNever) return true;
  // Memory also grows in ordinary work, so that counts only once progress is overdue.
  const Time asked = life_.work.since();
  const bool unanswered =
      asked <= last().at - WaitingWork::kSuspectAfter && life_.progress_at < asked;
  const bool goes_on =
      life_.report.is == Activity::Preparing && life_.progress_at < life_.reported_at;
  if (!signs.empty() && (stands() || unanswered || goes_on)) return true;
  const bool by_counters = life_.wait.since == counters().still_since();
  return (by_counters ? counters().read_at() : last().at) - life_.wait.since >= kActivityGrain;
}

std::set<ActivitySign> NodeActivity::signs() const {
  using enum ActivitySign;
  if (life_.state == Activity::Stopped) return {};
  std::set<ActivitySign> signs{life_.usage.cpu_rests() ? CpuRests : CpuWorks};
  for (const auto& [sign, left] : life_.usage.preparation()) signs.insert(sign);
  if (const auto sign = sign_of(gpu())) signs.insert(*sign);
  if (gpu() != GpuUse::NoGpu && last().gpu_neighbour) signs.insert(GpuNeighbour);
  if (life_.wait.without_cpu > std::min(kActivityGrain, (last().at - life_.wait.since) / 4))
    signs.insert(CpuNeighbour);
  if (patience().factor > 1) signs.insert(StoodBefore);
  return signs;
}

/// The whole length of the present wait, if the node goes on as it does now.
std::optional<AppliedLimit> NodeActivity::limit() const {
  const Activity is = life_.state;
  if (life_.hang == Hang::QueueStands)
    return AppliedLimit{HangLimit::Silence, settings_.hang_after};
  if (awaits_reply()) {
    return settings_.hang_after_is_set
               ? std::optional(AppliedLimit{HangLimit::Silence, settings_.hang_after})
               : std::nullopt;
  }
  const bool rests = life_.hang == Hang::AtRest || is == Activity::Idle || is == Activity::Stopped;
  if (rests && !hangs_by_counters()) return rest_limit();
  if (!works() && !hangs_by_counters()) return std::nullopt;
  if (is == Activity::Preparing) return AppliedLimit{HangLimit::Preparing, settings_.hang_after};
  const Duration plain = patience().limit_of(busy_row());
  const Duration more = last().at - life_.wait.since + time_left() - plain;
  const Duration length = whole_seconds_of(plain + (more / kActivityGrain * kActivityGrain));
  if (is == Activity::Progress || length >= settings_.hang_after)
    return AppliedLimit{HangLimit::Silence, settings_.hang_after};
  if (!is_timed()) return AppliedLimit{HangLimit::Computing, length};
  const bool by_steps = counters_limit().row == HangLimit::Steps;
  return AppliedLimit{by_steps ? busy_row() : counters_limit().row, length};
}

/// The limit of a spin that began now. A GPU shows its neighbours only while they work.
ActivityReport NodeActivity::usual_report() const {
  constexpr Duration kDoubtLasts = std::chrono::minutes(10);
  ActivityReport report;
  if (!sees_engine() || !counter_options_ ||
      counters().steps.usual_limit(*counter_options_).row != HangLimit::Steps)
    return report;
  for (const auto& [sign, seen_at] : gpu_doubts_) {
    if (gpu() != GpuUse::NoGpu && last().at - seen_at < kDoubtLasts) report.signs.insert(sign);
  }
  HangLimit row = report.signs.empty() ? HangLimit::Steps : HangLimit::SharedGpu;
  if (gpu() == GpuUse::Unknown) {
    report.signs = {ActivitySign::GpuUnreadable};
    row = HangLimit::Computing;
  }
  if (doublings_ > 0) report.signs.insert(ActivitySign::StoodBefore);
  report.limit = {row, std::min(row_of(row).length * (1 << doublings_), settings_.hang_after)};
  return report;
}

void NodeActivity::update_report() {
  ActivityReport now =
      matters() ? ActivityReport{life_.state, signs(), works(), limit()} : usual_report();
  // Behind a closed port, the rules of a start apply.
  now.works = now.works && last().port_open;
  const bool hung = life_.hang != Hang::None;
  if (now.works) life_.works_at = last().at;
  // The observers' failures from a wait that has ended well outlast it by some probes.
  constexpr Duration kObserversLag = std::chrono::seconds(30);
  const Time good_news = std::max(life_.progress_at, health().recovered_at);
  const bool ended_well = life_.works_at && good_news > *life_.works_at - kActivityGrain &&
                          last().at - *life_.works_at < kObserversLag;
  if (now.is == Activity::None && ended_well) {
    now.is = Activity::Progress;
    now.works = true;
  }
  const bool was_hung = std::exchange(life_.reported_hang, hung);
  if (now == life_.report || (hung && was_hung)) return;
  const auto essence = [](const ActivityReport& report) {
    return std::tuple(report.works, report.is == Activity::None, report.is == Activity::Preparing,
                      report.limit.has_value());
  };
  const bool is_news = hung != was_hung || essence(now) != essence(life_.report);
  if (!is_news && last().at - life_.reported_at < kActivityGrain) return;
  life_.report = std::move(now);
  life_.reported_at = last().at;
}

void NodeActivity::add_readings(Sample& sample) const {
  constexpr double kHundredths = 100;
  const ActivityReport& report = life_.report;
  const Duration idle = life_.usage.idle_for();
  const Time waits_since = std::min({life_.work.since(), health().fails_since, last().at});
  Values& readings = sample.readings;
  readings["cpu"] = std::round(life_.usage.cores() * kHundredths) / kHundredths;
  readings["idle"] = whole_seconds_of(idle);
  readings["activity"] = std::string(to_string(report.is));
  readings[kWaited] = whole_seconds_of(std::min(rests_for(), last().at - waits_since));
  const bool starts = life_.served_at == kNever && health().fails_since != kNever;
  readings[kPreparing] = report.works && report.is == Activity::Preparing && !starts;
  if (sees_engine()) readings["hindered"] = !life_.usage.preparation().empty();
  if (!queues_.empty() && life_.served_at != kNever) {
    const Time since = std::max(life_.work.since(), life_.progress_at);
    const Duration limit = std::chrono::minutes(1) + last().work.longest_response;
    readings[kQueueStalls] = life_.queue.has_jobs(last().at) && gpu_rests() &&
                             since <= last().at - limit && rests_for() >= limit;
  }
  if (!last().is_engine && !seen_busy_ && !sees_server())
    readings.emplace(kIdleUnknown, "they have not been seen to compute yet, and may be a proxy");
  if (!knows_all_parts() && record_->parts.role() != PartsWatch::Role::Worker) {
    readings.emplace(
        kIdleUnknown,
        record_->parts.role() == PartsWatch::Role::Head
            ? "the load of a part on another host is not known. Run `fettle doctor` there"
            : "it has parts that this host does not see");
  }
  if (const ActivityReport usual = usual_report(); usual.limit) {
    readings[kSpinLimit] = to_string(usual.limit->length) +
                           (usual.signs.empty() ? "" : ", because " + signs_in_words(usual));
  }
}

/// A stopped worker's own host confirms the fault, so that the part is named.
void NodeActivity::add_part_report(Sample& sample) const {
  const bool is_readable = last().is_whole && (last().is_engine || seen_busy_) && !is_stopped();
  if (record_->parts.role() == PartsWatch::Role::Worker && is_readable)
    sample.host.part.signs = life_.worker.signs(life_.usage);
}

void NodeActivity::enter_in_record(const Sample& sample) const {
  ProcessActivity& activity = record_->activity;
  activity.read_at = sample.at;
  activity.prepares = reading_in<bool>(sample.readings, kPreparing) == true;
  activity.is_stuck = life_.report.is == Activity::Stopped || life_.hang != Hang::None;
  activity.idle_for = gpu_rests() ? life_.usage.idle_for() : Duration{0};
  activity.may_be_proxy = sample.readings.contains(kIdleUnknown) || !knows_all_parts();
  activity.queue_stalls =
      reading_in<bool>(sample.readings, kQueueStalls).value_or(activity.queue_stalls);
  record_->counters.steps.host(sees_engine(), life_.wait.prepared + life_.wait.without_cpu);
}

/// A queue that stands at a busy node may be one long job, and so may a wait for another server. So
/// without a hang they are only a warning.
void NodeActivity::add_hang(Sample& sample) const {
  const ActivityReport& report = life_.report;
  const bool at_rest = life_.hang == Hang::AtRest;
  if (awaits_reply()) {
    sample.detail = "it still awaits a reply from " + life_.awaited;
  } else if (life_.hang == Hang::None || life_.hang == Hang::QueueStands) {
    sample.detail = "no job has left its queue for " + to_string(settings_.hang_after);
  } else if (at_rest && life_.queue.has_jobs(last().at) && report.is == Activity::Idle) {
    sample.detail = "its processes are idle while jobs wait in its queue";
  } else if (at_rest && gpu_rests() && life_.usage.cpu_rests()) {
    sample.detail = "its processes use neither CPU nor GPU while requests wait";
  } else if (report.is == Activity::Stopped) {
    sample.detail = "a signal has stopped its process while requests wait";
  } else if (at_rest) {
    sample.detail = "it hangs: its health path is silent (" + to_string(report) + ")";
  } else {
    sample.detail = "it hangs: its counters have stopped (" + to_string(report) + ")";
    const Duration waited = sample.at - life_.wait.since;
    sample.readings[kWaited] = waited;
    sample.measurement = {Measurement::Of::Pause, seconds_in(waited), std::nullopt,
                          seconds_in(report.limit.value_or(AppliedLimit{}).length)};
  }
  // The fault began with the signal. Without a gateway, no waiting request shows until later.
  if (at_rest && is_stopped() && life_.wait.since < last().at)
    sample.readings[kWaited] = whole_seconds_of(last().at - life_.wait.since);
  if (life_.hang == Hang::None) {
    sample.outcome = Outcome::Warned;
    sample.detail += ". If no job takes so long, set `hang_after`, and Fettle restarts it then";
  } else {
    sample.outcome = Outcome::NoProgress;
    sample.host.remedy = Remedy::Restart;
  }
  sample.host.text = sample.detail;
}

}  // namespace fettle::core
