#include "daemon/work/memory_holder.h"

#include <algorithm>

#include "core/detect/memory_kills.h"
#include "core/model/known_errors.h"
#include "io/host/memory_counts.h"
#include "io/host/proc_files.h"

namespace fettle::daemon {
namespace {

std::string holder_of_gpu(const MemoryUse& use) {
  for (const probes::GpuHolder& holder : use.gpu_holders) {
    const auto name = io::short_name_of(holder.pid);
    if (!name || std::ranges::count(use.own, holder.pid, &io::UnitProcess::pid) > 0) continue;
    const std::string words = core::holder_in_words({*name, holder.pid, holder.bytes, holder.of});
    return words.empty() ? "" : words + " on GPU " + std::to_string(holder.gpu) + ".";
  }
  return "";
}

std::string holder_of_host(const MemoryUse& use) {
  if (use.limit > 0) return "Its memory limit is " + core::memory_in_words(use.limit) + ".";
  std::vector<pid_t> own;
  own.reserve(use.own.size());
  for (const io::UnitProcess& process : use.own) own.push_back(process.pid);
  const auto other = io::largest_other_process(own);
  if (!other) return "";
  if (use.own_bytes > std::max(2 * other->bytes, other->of / 4)) {
    return "The engine itself held " + core::memory_in_words(use.own_bytes) + " of " +
           core::memory_in_words(other->of) + ".";
  }
  const std::string words = core::holder_in_words(*other);
  return words.empty() ? "" : words + " of the host's memory.";
}

}  // namespace

std::string memory_holder(const std::string& kind, const MemoryUse& use) {
  if (kind == core::kHostMemoryKind || kind == core::kKilledKind) return holder_of_host(use);
  return kind == core::kGpuMemoryKind || kind == core::kAnyMemoryKind ? holder_of_gpu(use) : "";
}

}  // namespace fettle::daemon
