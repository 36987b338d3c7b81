#include "core/detect/idle_processes.h"

#include <algorithm>

namespace fettle::core {
namespace {

/// A node that is down is probed more often, which must not end the proof.
constexpr int kIdleCpuFactorWhileHung = 3;
/// Readings between samples that are closer together are too coarse to show busy processes.
constexpr Duration kSampleGapMin = std::chrono::milliseconds(500);
constexpr Duration kIdleSuspectFor = std::chrono::seconds(3);
constexpr Duration kIdleCanaryGap = std::chrono::seconds(30);

/// Keeps in `since` when `holds` became true; kNever while it is false.
void track_since(Time& since, bool holds, Time now) {
  since = holds ? std::min(since, now) : kNever;
}

}  // namespace

bool IdleProcesses::take(const ProcessSample& sample) {
  if (!used_.empty() && sample.at - last_.at < kSampleGapMin) return false;
  follow_usage(sample);
  last_ = sample;

  const bool work = finds_work(sample);
  if (sample.canary_responded >= work_since_) work_since_ = kNever;
  track_since(work_since_, work, sample.at);
  if (work) worked_at_ = sample.at;

  const bool computes = ((sample.is_engine || seen_busy_) && sample.port_open) || sample.stopped;
  const bool idle =
      computes && idle_for() >= kIdleFor && sample.gpu == ProcessSample::Gpu::IdleOrNone;
  hung_ = idle && (hung_ ? sample.at - worked_at_ < kEndsWithoutWork
                         : work && sample.at - work_since_ >= kWorkFor && !works_slowly(sample.at));

  const bool rests = idle_for() >= kIdleSuspectFor;
  const bool odd = sample.stopped || sample.requests_run || sample.work_reported || work;
  track_since(suspect_since_, computes && rests && odd, sample.at);
  return asks_for_canary(sample);
}

void IdleProcesses::follow_usage(const ProcessSample& sample) {
  const bool follows = !used_.empty() && sample.at - last_.at <= kGapMax && sample.cpu >= last_.cpu;
  const bool gpu_busy = sample.gpu == ProcessSample::Gpu::Busy;
  using Seconds = std::chrono::duration<double>;
  cores_ = follows ? Seconds(sample.cpu - last_.cpu) / Seconds(sample.at - last_.at) : 0;
  rested_ = rested_ || (follows && last_.port_open && idle_for() >= kIdleSuspectFor);
  const bool computes = cores_ >= kBusyCores && (rested_ || sample.requests_run);
  seen_busy_ = seen_busy_ || (last_.port_open && (computes || gpu_busy));

  runnable_ = sample.runnable ? std::min(runnable_ + 1, kRunnableSamples) : 0;
  const bool reads = sample.waits_for_disk || sample.disk_reads != last_.disk_reads;
  if (!follows || gpu_busy || reads || cores_ >= kBusyCores || runnable_ == kRunnableSamples) {
    used_.clear();
    idle_since_ = sample.at;
  }
  used_.push_back({sample.at, sample.cpu - sample.front_cpu, sample.front_cpu});
  while (used_.size() > 1 && sample.at - used_[1].at >= kIdleFor) used_.pop_front();
  const int factor = hung_ ? kIdleCpuFactorWhileHung : 1;
  while (used_.back().cpu - used_.front().cpu > kIdleCpu * factor ||
         used_.back().front_cpu - used_.front().front_cpu > kFrontCpu * factor) {
    used_.pop_front();
    idle_since_ = used_.front().at;
  }
}

/// The idle time before the work came must not make up for what the processes have used since.
bool IdleProcesses::works_slowly(Time now) const {
  const auto first = std::ranges::lower_bound(used_, work_since_, {}, &Used::at);
  const std::chrono::duration<double> allowed = kIdleCpu;
  return used_.back().cpu - first->cpu > allowed / kIdleFor * (now - first->at);
}

/// What others say is void once this member's canary has got a response: a request may only wait
/// for a slow client, and a report may be out of date.
bool IdleProcesses::finds_work(const ProcessSample& sample) {
  // A long prompt excuses a silent request, but not at a process that is stopped.
  const bool requests_wait = sample.requests_wait || (sample.stopped && sample.requests_run);
  track_since(requests_wait_since_, requests_wait, sample.at);
  track_since(reported_since_, sample.work_reported, sample.at);
  const auto stands = [&](Time since) {
    return since != kNever && since > sample.canary_responded;
  };
  const bool is_recent = reported_since_ > idle_since_ || idle_for() >= kOldReportFor;
  return sample.canary_waits || stands(requests_wait_since_) ||
         (stands(reported_since_) && is_recent);
}

bool IdleProcesses::asks_for_canary(const ProcessSample& sample) {
  if (suspect_since_ > sample.at - kIdleSuspectFor || sample.canary_waits ||
      sample.at < next_canary_) {
    return false;
  }
  next_canary_ = sample.at + kIdleCanaryGap;
  return true;
}

}  // namespace fettle::core
