#include "core/detect/activity/process_signs.h"

#include <algorithm>

namespace fettle::core {

const CounterRecord& ProcessSigns::counters() const {
  static const CounterRecord kNone;
  return record_->settings.counters ? record_->counters : kNone;
}

bool ProcessSigns::sees_engine() const {
  return last().is_whole && knows_all_parts() && (last().is_engine || record_->processes.seen_busy);
}

bool ProcessSigns::sees_server() const {
  return sees_engine() ||
         (judges_work() && last().is_whole && knows_all_parts() && record_->processes.owns_port);
}

bool ProcessSigns::knows_all_parts() const {
  return !record_->settings.spans_hosts || record_->parts.is_complete();
}

bool ProcessSigns::judges_work() const {
  return record_->settings.hangs.judges_work || record_->settings.has_queue;
}

/// A server that Fettle does not know may never take the canary's request.
bool ProcessSigns::has_canary() const {
  const HangSettings& hangs = record_->settings.hangs;
  return hangs.has_canary && (record_->processes.canary_has_passed || !hangs.judges_work);
}

bool ProcessSigns::counters_stand() const {
  return counters().steps.is_fresh(last().at) && counters().still_since() < counters().read_at();
}

bool ProcessSigns::is_stopped() const {
  // Until two readings show that the counters stand, another model's responses pass for progress.
  constexpr Duration kTwoReadings = std::chrono::seconds(12);
  const Time since = usage().stopped_since();
  if (since == kNever) return false;
  if (counters_stand() && counters().has_certain_work() &&
      counters().still_since() - kTwoReadings <= since)
    return true;
  return life().progress_at - (2 * UsageMeter::kSampleLag) <= since;
}

Duration ProcessSigns::rests_for() const {
  const Duration idle = usage().idle_for();
  if (is_stopped())
    return std::max(last().at - usage().stopped_since(), usage().gpu_rests() ? idle : Duration{0});
  return judges_work() ? std::min(idle, last().at - life().remote_data_at) : idle;
}

bool ProcessSigns::users_wait_for_processes() const {
  const Time since = last().work.waits_since;
  return since != kNever && last().io && last().asked_at < since - kWaitShowsWithin;
}

HangLimit ProcessSigns::busy_row() const {
  const GpuUse gpu = usage().gpu();
  // A compiler leaves the GPU alone, and the other ranks may wait for it on theirs.
  const bool may_compile = gpu == GpuUse::Unknown ||
                           (gpu == GpuUse::Idle && !usage().cpu_rests()) ||
                           (gpu == GpuUse::PartlyBusy && !last().gpu_neighbour);
  if (may_compile) return HangLimit::Counters;
  const bool shared = gpu == GpuUse::Unattributed || (gpu != GpuUse::NoGpu && last().gpu_neighbour);
  return shared ? HangLimit::SharedGpu : HangLimit::Steps;
}

AppliedLimit ProcessSigns::counters_limit() const {
  return counters().exist() ? counters().steps.limit(*record_->settings.counters) : AppliedLimit{};
}

bool ProcessSigns::is_timed() const {
  return counters_stand() && sees_engine() && counters_limit().row != HangLimit::Silence;
}

HangClock::Patience ProcessSigns::patience() const {
  const ProcessRecord& processes = record_->processes;
  const bool is_same_work = counters().steps.reads_prompt() == processes.hung_in_prompt;
  const int factor = is_same_work ? 1 << processes.doublings : 1;
  const auto [row, length] = counters_limit();
  if (row == HangLimit::Silence) return {.least = record_->settings.hangs.hang_after};
  if (!is_timed()) return {.least = std::max(length, kHangsAfterNoProgress), .factor = factor};
  if (row == HangLimit::Steps) return {.steps = length, .factor = factor};
  return {.least = length, .factor = factor};
}

}  // namespace fettle::core
