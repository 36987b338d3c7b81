#include "io/host/process_usage.h"

#include <fcntl.h>
#include <sys/resource.h>
#include <unistd.h>

#include <filesystem>

#include "io/host/process_stat.h"
#include "io/loop/loop.h"

namespace fettle::io {
namespace {

std::uint64_t count_fds() {
  std::error_code ignored;
  std::uint64_t count = 0;
  for (std::filesystem::directory_iterator fd("/proc/self/fd", ignored), end; fd != end;
       fd.increment(ignored)) {
    ++count;
  }
  return count == 0 ? 0 : count - 1;  // one is the directory that was being read
}

/// To count a thousand descriptors takes milliseconds, and the caller's loop also probes.
std::uint64_t recent_fds() {
  constexpr auto kCountedEvery = std::chrono::seconds(5);
  thread_local core::Time next;
  thread_local std::uint64_t count = 0;
  if (Loop::now() >= next) {
    count = count_fds();
    next = Loop::now() + kCountedEvery;
  }
  return count;
}

/// The start is in ticks of the clock that Loop::now() reads.
double start_time(std::uint64_t ticks, double ticks_per_second) {
  constexpr double kNs = 1e9;
  constexpr double kMs = 1e3;
  const double age =
      static_cast<double>(Loop::now().ns) / kNs - static_cast<double>(ticks) / ticks_per_second;
  return static_cast<double>(Loop::wall_now().ms) / kMs - age;
}

}  // namespace

std::optional<ProcessUsage> process_usage() {
  const auto stat = read_stat(AT_FDCWD, "/proc/self/stat");
  if (!stat) return std::nullopt;
  const auto ticks = static_cast<double>(sysconf(_SC_CLK_TCK));
  ProcessUsage usage;
  usage.cpu_seconds = static_cast<double>(stat->own_cpu_ticks) / ticks;
  usage.virtual_bytes = stat->virtual_bytes;
  usage.resident_bytes = stat->resident_bytes;
  usage.open_fds = recent_fds();
  rlimit limit{};
  if (getrlimit(RLIMIT_NOFILE, &limit) == 0) usage.max_fds = limit.rlim_cur;
  static const double kStarted = start_time(stat->began_ticks, ticks);  // does not jitter
  usage.start_time = kStarted;
  return usage;
}

}  // namespace fettle::io
