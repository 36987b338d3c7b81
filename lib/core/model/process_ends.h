// How processes of a node have ended, and what its host has seen of the memory.
#pragma once

#include <cstdint>
#include <optional>
#include <string>

#include "core/model/time.h"

namespace fettle::core {

struct ExitCause {
  /// From what says least to what says most.
  enum class Kind : std::uint8_t { Unknown, Code, Signal, OutOfMemory };
  Kind kind = Kind::Unknown;
  int number = 0;  // the exit code or the signal
};

/// `its process was killed by signal 9 (SIGKILL)`.
std::string to_string(const ExitCause& cause);

/// A time of zero means never.
struct ProcessEnds {
  Time main_at;  // the main process has ended, and has no successor yet
  ExitCause main;
  Time worker_killed_at;           // another of its processes was killed for lack of memory
  std::uint64_t memory_limit = 0;  // in bytes, of its unit or container; 0: none is known
};

/// Nothing: that counter cannot be read.
struct MemoryCounts {
  std::optional<std::uint64_t> host_kills;
  std::optional<std::uint64_t> own_kills;  // in a control group that has only the unit
  std::uint64_t limit = 0;                 // of that group, in bytes; 0: it has none
};

struct MemoryHolder {
  std::string name;
  int pid = 0;
  std::uint64_t bytes = 0;
  std::uint64_t of = 0;  // bytes; 0: not known
};

}  // namespace fettle::core
