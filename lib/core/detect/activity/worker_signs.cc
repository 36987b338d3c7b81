#include "core/detect/activity/worker_signs.h"

namespace fettle::core {

void WorkerSigns::take(const UsageMeter& usage, bool prepares) {
  using enum ActivitySign;
  const ProcessSample& sample = usage.last();
  const auto note = [&](bool is_seen, ActivitySign sign) {
    if (is_seen) seen_at_[sign] = sample.at;
  };
  note(sample.gpu == GpuUse::Busy, GpuWorks);
  note(sample.gpu == GpuUse::PartlyBusy, SomeGpusWork);
  note(sample.gpu == GpuUse::Unattributed, GpuUnattributed);
  note(sample.gpu == GpuUse::Unknown, GpuUnreadable);
  note(sample.gpu != GpuUse::NoGpu && sample.gpu_neighbour, GpuNeighbour);
  note(sample.core_wait >= UsageMeter::kCrowdedFrom, CpuNeighbour);
  for (const auto& [sign, left] : usage.preparation()) note(prepares, sign);
  std::erase_if(seen_at_,
                [&](const auto& seen) { return sample.at - seen.second >= UsageMeter::kIdleFor; });
}

std::set<ActivitySign> WorkerSigns::signs(const UsageMeter& usage) const {
  using enum ActivitySign;
  std::set<ActivitySign> signs{usage.cpu_rests() ? CpuRests : CpuWorks};
  for (const auto& [sign, at] : seen_at_) signs.insert(sign);
  const bool gpu_worked =
      signs.contains(GpuWorks) || signs.contains(SomeGpusWork) || signs.contains(GpuUnattributed);
  if (usage.last().gpu == GpuUse::Idle && !gpu_worked) signs.insert(GpuRests);
  return signs;
}

}  // namespace fettle::core
