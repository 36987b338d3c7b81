#include "cli/setup/first_start.h"

#include <algorithm>

#include "core/detect/activity/start_activity.h"

namespace fettle::cli::setup {

core::Assessment FirstStart::assess(const io::ProcessGroup& processes) {
  // No good start is known, so only an idle one can be hung. systemd gives any start 90 s too.
  constexpr core::StartLimits kLimits{.idle = core::kIdleStartFor,
                                      .idle_age = std::chrono::seconds(90)};
  // Responses to Fettle's requests, and a script that polls a port, stay below both of these.
  constexpr core::Duration kCpuOfWork = std::chrono::seconds(2);
  constexpr std::uint64_t kBytesOfWork = std::uint64_t{4} << 20U;

  const io::GroupUsage usage = processes.read(false);
  read_at_ = usage.at;
  began_ = std::min(began_, read_at_);
  downloaded_ += activity_.read(usage.pids, 0, 0).loaded_bytes;
  const std::uint64_t bytes = downloaded_ + usage.disk_reads + usage.disk_writes;
  if (began_ == read_at_ || usage.pids.empty() ||
      std::chrono::abs(usage.cpu - cpu_then_) >= kCpuOfWork ||
      std::max(bytes, bytes_then_) - std::min(bytes, bytes_then_) >= kBytesOfWork) {
    worked_at_ = read_at_;
    cpu_then_ = usage.cpu;
    bytes_then_ = bytes;
  }
  // A process that is not seen, as in a container, may be the one that works.
  return core::assess_start({.now = read_at_,
                             .age = read_at_ - began_,
                             .idle_for = usage.is_whole ? idle_for() : core::Duration{0}},
                            kLimits);
}

}  // namespace fettle::cli::setup
