// MemoryKills: was a process of one unit or container killed for lack of memory? It needs no kernel
// log. The counter of its own control group decides. The host's counter also rises for other
// programs, so it counts only if a process of the unit ends in the same moment. Pure; it has no
// clock.
#pragma once

#include <cstdint>
#include <map>
#include <optional>
#include <string>

#include "core/model/process_ends.h"

namespace fettle::core {

class MemoryKills {
 public:
  /// About once a second. `workers`: the anonymous bytes of each process but the main one.
  void sampled(Time at, const MemoryCounts& counts, const std::map<int, std::uint64_t>& workers,
               std::uint64_t anonymous_bytes);
  /// `counts` were read as the main process ended.
  void ended(Time at, const MemoryCounts& counts);
  /// The cause of that end, which may be known only later, or that it was such a kill.
  [[nodiscard]] ExitCause explain(ExitCause cause) const;

  /// Zero: none was.
  [[nodiscard]] Time worker_killed_at() const { return worker_killed_at_; }
  [[nodiscard]] std::uint64_t limit() const { return counts_.limit; }

 private:
  /// True: the unit's own counter has risen.
  bool take(Time at, const MemoryCounts& counts);
  [[nodiscard]] bool has_just_risen(Time at) const;

  MemoryCounts counts_;
  std::map<int, std::uint64_t> large_workers_;
  Time rose_at_;
  bool ended_at_kill_ = false;
  Time worker_killed_at_;
};

/// "`python3` (pid 4121) holds 9 of 24 GiB", without a full stop. Empty: it holds too little to
/// explain a lack.
std::string holder_in_words(const MemoryHolder& holder);
/// `512 MiB`, `1.5 GiB`, `24 GiB`.
std::string memory_in_words(std::uint64_t bytes);

}  // namespace fettle::core
