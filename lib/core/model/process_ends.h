// How processes of a node have ended, as its host has seen it.
#pragma once

#include <cstdint>

#include "core/model/time.h"

namespace fettle::core {

struct ExitCause {
  /// From what says least to what says most.
  enum class Kind : std::uint8_t { Unknown, Code, Signal, OutOfMemory };
  Kind kind = Kind::Unknown;
  int number = 0;  // the exit code or the signal
};

/// A time of zero means never.
struct ProcessEnds {
  Time main_at;  // the main process has ended, and has no successor yet
  ExitCause main;
  Time worker_killed_at;           // another of its processes was killed for lack of memory
  std::uint64_t memory_limit = 0;  // in bytes, of its unit or container; 0: none is known
};

}  // namespace fettle::core
