#include "core/detect/idle_start.h"

#include <algorithm>

#include "core/model/hang_limits.h"

namespace fettle::core {

void IdleStart::take(const ProcessSample& sample) {
  runnable_ = sample.runnable ? std::min(runnable_ + 1, IdleProcesses::kRunnableSamples) : 0;
  const bool works = shows_work(sample);
  if (works) worked_at_ = sample.at;
  if (works || sample.at - window_.at >= IdleProcesses::kIdleFor) window_ = sample;
  last_ = sample;
}

bool IdleStart::is_idle() const { return last_.at - worked_at_ >= kIdleStartFor; }

bool IdleStart::shows_work(const ProcessSample& sample) const {
  const bool unknown =
      !sample.io || sample.at - last_.at > IdleProcesses::kGapMax || sample.cpu < last_.cpu;
  const Duration idle_cpu = sample.port_open ? IdleProcesses::kIdleCpu : kClosedPortCpu;
  const bool computes = sample.cpu - window_.cpu > idle_cpu ||
                        runnable_ == IdleProcesses::kRunnableSamples ||
                        sample.gpu == ProcessSample::Gpu::Busy;
  return unknown || computes || sample.waits_for_disk || sample.io != last_.io ||
         sample.disk_reads != last_.disk_reads;
}

}  // namespace fettle::core
