#include "core/detect/memory_kills.h"

#include <algorithm>
#include <ranges>

#include "base/text.h"

namespace fettle::core {
namespace {

constexpr std::uint64_t kBytesOfMib = std::uint64_t{1} << 20U;
constexpr std::uint64_t kBytesOfGib = std::uint64_t{1} << 30U;

bool count_rose(std::optional<std::uint64_t> before, std::optional<std::uint64_t> now) {
  return before && now && *now > *before;
}

/// A shell or a container runtime reports the signal as an exit code.
bool is_sigkill(const ExitCause& cause) {
  constexpr int kKill = 9, kKillAsCode = 137;
  return cause.number == (cause.kind == ExitCause::Kind::Signal ? kKill : kKillAsCode);
}

/// With tenths below 10 GiB.
std::string number_of_gib(std::uint64_t bytes) {
  constexpr std::uint64_t kTen = 10;
  const std::uint64_t tenths = ((bytes / kBytesOfMib * kTen) + 512) / 1024;
  if (tenths >= kTen * kTen || tenths % kTen == 0) return std::to_string((tenths + 5) / kTen);
  return std::to_string(tenths / kTen) + "." + std::to_string(tenths % kTen);
}

}  // namespace

bool MemoryKills::take(Time at, const MemoryCounts& counts) {
  const bool is_own = count_rose(counts_.own_kills, counts.own_kills);
  // A control group is removed with its last process.
  const bool has_own = counts_.own_kills && counts.own_kills;
  if (has_own ? is_own : count_rose(counts_.host_kills, counts.host_kills)) rose_at_ = at;
  const std::uint64_t limit = counts.own_kills ? counts.limit : counts_.limit;
  counts_ = counts;
  counts_.limit = limit;
  return is_own;
}

/// A large process takes a moment to end, so the next sample may still have it.
bool MemoryKills::has_just_risen(Time at) const {
  return rose_at_.ns != 0 && at - rose_at_ < std::chrono::milliseconds(1500);
}

void MemoryKills::sampled(Time at, const MemoryCounts& counts,
                          const std::map<int, std::uint64_t>& workers,
                          std::uint64_t anonymous_bytes) {
  const bool is_own = take(at, counts);
  // A process that nobody has reaped yet is listed, and has no memory.
  const bool lost_worker = std::ranges::any_of(large_workers_, [&](const auto& one) {
    return !workers.contains(one.first) || workers.at(one.first) == 0;
  });
  if (is_own || (lost_worker && has_just_risen(at))) worker_killed_at_ = at;
  std::uint64_t main = anonymous_bytes;
  std::uint64_t largest = 0;
  for (const std::uint64_t bytes : workers | std::views::values) {
    main -= std::min(main, bytes);
    largest = std::max(largest, bytes);
  }
  // The kernel picks a large process. Small ones, such as health checks, end all the time.
  large_workers_ = workers;
  std::erase_if(large_workers_, [&](const auto& one) {
    return one.second == 0 || one.second < std::max(main, largest) / 4;
  });
}

void MemoryKills::ended(Time at, const MemoryCounts& counts) {
  if (take(at, counts)) worker_killed_at_ = at;
  ended_at_kill_ = has_just_risen(at);
}

ExitCause MemoryKills::explain(ExitCause cause) const {
  return ended_at_kill_ && is_sigkill(cause) ? ExitCause{.kind = ExitCause::Kind::OutOfMemory}
                                             : cause;
}

std::string memory_in_words(std::uint64_t bytes) {
  return bytes < kBytesOfGib ? std::to_string(bytes / kBytesOfMib) + " MiB"
                             : number_of_gib(bytes) + " GiB";
}

std::string holder_in_words(const MemoryHolder& holder) {
  constexpr std::uint64_t kShareMin = 16;  // a desktop takes less
  if (holder.bytes < (holder.of == 0 ? kBytesOfGib : holder.of / kShareMin)) return "";
  const bool in_gib = holder.bytes >= kBytesOfGib && holder.of > 0;
  return "`" + printable(holder.name) + "` (pid " + std::to_string(holder.pid) + ") holds " +
         (in_gib ? number_of_gib(holder.bytes) : memory_in_words(holder.bytes)) +
         (holder.of == 0 ? "" : " of " + memory_in_words(holder.of));
}

}  // namespace fettle::core
