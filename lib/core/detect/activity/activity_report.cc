// The part of ActivityRecorder that describes the assessment: to the cluster, to playbooks and to
// operators.
#include <algorithm>
#include <cmath>

#include "core/detect/activity/activity_recorder.h"
#include "core/detect/engine_reading.h"
#include "core/detect/host_readings.h"

namespace fettle::core {
namespace {

Duration whole_seconds_of(Duration length) {
  return std::chrono::floor<std::chrono::seconds>(length);
}

}  // namespace

/// The wait is worth a report. A compiler or a load explains even a short one.
bool ActivityRecorder::matters() const {
  if (life().wait.since == kNever) return false;
  if (is_hung() || node_.health().fails_since != kNever) return true;
  const auto& signs = life().usage.preparation();
  const bool loads =
      signs.contains(ActivitySign::Compiler) || signs.contains(ActivitySign::DataMoved);
  if (loads && life().work.since() != kNever) return true;
  // Memory also grows in ordinary work, so that counts only once progress is overdue.
  const Time asked = life().work.since();
  const bool unanswered =
      asked <= last().at - WaitingWork::kSuspectAfter && life().progress_at < asked;
  const bool goes_on =
      notes_.report.is == Activity::Preparing && life().progress_at < notes_.reported_at;
  if (!signs.empty() && (node_.counters_stand() || unanswered || goes_on)) return true;
  const bool by_counters = life().wait.since == node_.counters().still_since();
  return (by_counters ? node_.counters().read_at() : last().at) - life().wait.since >= kReportGrain;
}

/// The limit of a spin that began now. A GPU shows its neighbours only while they work.
ActivityReport ActivityRecorder::usual_report() const {
  constexpr Duration kDoubtLasts = std::chrono::minutes(10);
  ActivityReport report;
  const std::optional<Options>& options = record_->settings.counters;
  if (!node_.sees_engine() || !options ||
      node_.counters().steps.usual_limit(*options).row != HangLimit::Steps)
    return report;
  for (const auto& [sign, seen_at] : gpu_doubts_) {
    if (life().usage.gpu() != GpuUse::NoGpu && last().at - seen_at < kDoubtLasts)
      report.signs.insert(sign);
  }
  HangLimit row = report.signs.empty() ? HangLimit::Steps : HangLimit::SharedGpu;
  if (life().usage.gpu() == GpuUse::Unknown) {
    report.signs = {ActivitySign::GpuUnreadable};
    row = HangLimit::Counters;
  }
  if (record_->processes.doublings > 0) report.signs.insert(ActivitySign::StoodBefore);
  report.limit = {row, std::min(row_of(row).length * (1 << record_->processes.doublings),
                                settings().hang_after)};
  return report;
}

void ActivityRecorder::update_report() {
  ActivityReport now = matters() ? assessment().report : usual_report();
  // Behind a closed port, the rules of a start apply.
  now.works = now.works && last().port_open;
  const bool hung = is_hung();
  if (now.works) notes_.works_at = last().at;
  // The observers' failures from a wait that has ended well outlast it by some probes.
  constexpr Duration kObserversLag = std::chrono::seconds(30);
  // Counters that were silent during a step date its progress from their reading before it.
  const Time good_news =
      std::max({life().progress_at, node_.health().recovered_at, node_.counters().changed_at()});
  const bool ended_well = notes_.works_at && good_news > *notes_.works_at - kReportGrain &&
                          last().at - *notes_.works_at < kObserversLag;
  if (now.is == Activity::None && ended_well) {
    now.is = Activity::Progress;
    now.works = true;
    now.state = ProgressState::Working;
  }
  const bool was_hung = std::exchange(notes_.reported_hang, hung);
  if (now == notes_.report || (hung && was_hung)) return;
  const auto essence = [](const ActivityReport& report) {
    return std::tuple(report.works, report.is == Activity::None, report.is == Activity::Preparing,
                      report.limit.has_value());
  };
  const bool is_news = hung != was_hung || essence(now) != essence(notes_.report);
  if (!is_news && last().at - notes_.reported_at < kReportGrain) return;
  notes_.report = std::move(now);
  notes_.reported_at = last().at;
}

void ActivityRecorder::add_readings(Sample& sample) const {
  constexpr double kHundredths = 100;
  const ActivityReport& report = notes_.report;
  const Duration idle = life().usage.idle_for();
  const Time waits_since = std::min({life().work.since(), node_.health().fails_since, last().at});
  Values& readings = sample.readings;
  readings["cpu"] = std::round(life().usage.cores() * kHundredths) / kHundredths;
  readings["idle"] = whole_seconds_of(idle);
  readings["activity"] = std::string(to_string(report.is));
  readings[kWaited] = whole_seconds_of(std::min(node_.rests_for(), last().at - waits_since));
  const bool starts = life().served_at == kNever && node_.health().fails_since != kNever;
  readings[kPreparing] = report.works && report.is == Activity::Preparing && !starts;
  if (node_.sees_engine()) readings["hindered"] = !life().usage.preparation().empty();
  if (!queues_.empty() && life().served_at != kNever) {
    const Time since = std::max(life().work.since(), life().progress_at);
    const Duration limit = std::chrono::minutes(1) + last().work.longest_response;
    readings[kQueueStalls] = life().queue.has_jobs(last().at) && life().usage.gpu_rests() &&
                             since <= last().at - limit && node_.rests_for() >= limit;
  }
  if (!last().is_engine && !record_->processes.seen_busy && !node_.sees_server())
    readings.emplace(kIdleUnknown, "they have not been seen to compute yet, and may be a proxy");
  if (!node_.knows_all_parts() && record_->parts.role() != PartsWatch::Role::Worker) {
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
void ActivityRecorder::add_part_report(Sample& sample) const {
  const bool is_readable =
      last().is_whole && (last().is_engine || record_->processes.seen_busy) && !node_.is_stopped();
  if (record_->parts.role() == PartsWatch::Role::Worker && is_readable)
    sample.host.part.signs = notes_.worker.signs(life().usage);
}

void ActivityRecorder::enter_in_record(const Sample& sample) const {
  ProcessActivity& activity = record_->activity;
  activity.read_at = sample.at;
  activity.prepares = reading_in<bool>(sample.readings, kPreparing) == true;
  activity.idle_for = life().usage.gpu_rests() ? life().usage.idle_for() : Duration{0};
  activity.may_be_proxy = sample.readings.contains(kIdleUnknown) || !node_.knows_all_parts();
  activity.queue_stalls =
      reading_in<bool>(sample.readings, kQueueStalls).value_or(activity.queue_stalls);
  record_->counters.steps.host(node_.sees_engine(), life().wait.prepared + life().wait.without_cpu);
}

/// A queue that stands at a busy node may be one long job, and so may a wait for another server. So
/// without a hang they are only a warning.
void ActivityRecorder::add_hang(Sample& sample) const {
  const ActivityReport& report = notes_.report;
  const bool at_rest = assessment().hangs_by(Assessment::Evidence::Rest);
  if (!life().awaited.empty()) {
    sample.detail = "it still awaits a reply from " + life().awaited;
  } else if (assessment().evidence == Assessment::Evidence::Queue) {
    sample.detail = "no job has left its queue for " + to_string(settings().hang_after);
  } else if (at_rest && life().queue.has_jobs(last().at) && report.is == Activity::Idle) {
    sample.detail = "its processes are idle while jobs wait in its queue";
  } else if (at_rest && life().usage.gpu_rests() && life().usage.cpu_rests()) {
    sample.detail = "its processes use neither CPU nor GPU while requests wait";
  } else if (report.is == Activity::Stopped) {
    sample.detail = "a signal has stopped its process while requests wait";
  } else if (at_rest) {
    sample.detail = "it hangs: its health path is silent (" + to_string(report) + ")";
  } else {
    sample.detail = "it hangs: its counters have stopped (" + to_string(report) + ")";
    const Duration waited = sample.at - life().wait.since;
    sample.readings[kWaited] = waited;
    sample.measurement = {Measurement::Of::Pause, seconds_in(waited), std::nullopt,
                          seconds_in(report.limit.value_or(AppliedLimit{}).length)};
  }
  // The fault began with the signal. Without a gateway, no waiting request shows until later.
  if (at_rest && node_.is_stopped() && life().wait.since < last().at)
    sample.readings[kWaited] = whole_seconds_of(last().at - life().wait.since);
  if (!is_hung()) {
    sample.outcome = Outcome::Warned;
    sample.detail += ". If no job takes so long, set `hang_after`, and Fettle restarts it then";
  } else {
    sample.outcome = Outcome::NoProgress;
    sample.host.remedy = Remedy::Restart;
  }
  sample.host.text = sample.detail;
}

}  // namespace fettle::core
