// EngineFlags: what the command lines of a node's processes say of its engine.
#pragma once

#include <sys/types.h>

#include <cstdint>
#include <optional>
#include <vector>

namespace fettle::io {

struct EngineFlags {
  /// A hash of the main process's arguments, and of the dates of its program and its models.
  std::uint64_t program = 0;
  bool sleeps = false;  // a process has llama.cpp's `--sleep-idle-seconds`
};

/// Nothing: the main process cannot be read. It can block.
std::optional<EngineFlags> read_engine_flags(pid_t main, const std::vector<pid_t>& all);

}  // namespace fettle::io
