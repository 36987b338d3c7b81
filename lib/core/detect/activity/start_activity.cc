#include "core/detect/activity/start_activity.h"

#include <algorithm>

#include "core/detect/engine_reading.h"

namespace fettle::core {

/// Whatever cannot be read counts as work.
void StartActivity::take(const UsageMeter& usage, const ProcessSample& before) {
  const ProcessSample& sample = usage.last();
  if (!sample.io || sample.io != before.io || !usage.gpu_rests()) worked_at_ = sample.at;
  const bool may_advance = !sample.io || usage.prepared_at() == sample.at ||
                           (sample.waits_for_disk && before.waits_for_disk);
  spun_ = may_advance ? Duration{0} : spun_ + usage.had_cpu_for();
}

void StartActivity::describe(const UsageMeter& usage, bool has_served, Sample& sample) {
  constexpr Duration kReportedMax = std::chrono::hours(48);
  // Each change of a report costs a log entry.
  constexpr Duration kGrain = std::chrono::seconds(10);
  const Time now = usage.last().at;
  StartReport& start = sample.host.start;
  start.idle = std::min(now - worked_at_, usage.idle_for()) >= kIdleStartFor;
  start.served = has_served;
  if (has_served && !took_) took_ = reading_in<Duration>(sample.readings, "age");
  const Duration shown = start.took > Duration{0} ? start.took : Duration::max();  // by its log
  start.took = has_served ? std::min(took_.value_or(kReportedMax), shown) : Duration{0};
  if (has_served || !usage.last().may_start) return;
  const Time prepared_at = usage.prepared_at();
  start.advances = prepared_at != Time{} && now - prepared_at < kIdleStartFor;
  const Duration spun = std::min(spun_, kReportedMax);
  const Duration grain = spun < kHangAfter ? kGrain : kHangAfter / 2;
  // A compiler may show nothing for as long as its last sign has earned.
  if (spun >= kIdleStartFor && usage.preparation().empty()) start.spun = spun / grain * grain;
}

}  // namespace fettle::core
