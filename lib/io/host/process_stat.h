// The one reader of /proc/PID/stat, and of the same file of a thread: proc_pid_stat(5).
#pragma once

#include <sys/types.h>

#include <cstdint>
#include <string>
#include <string_view>

#include "base/result.h"
#include "io/loop/descriptor.h"

namespace fettle::io {

/// A tick lasts 1 / sysconf(_SC_CLK_TCK) seconds.
struct ProcessStat {
  std::string name;    // may hold any character; at most 15 of them, except for a kernel thread
  char state = '?';    // `R` runs, `S` sleeps, `D` waits in the kernel, `T` stopped, `Z` zombie
  bool dying = false;  // it exits, dumps a core, or has a SIGKILL pending
  pid_t parent = 0;
  std::uint64_t minor_faults = 0;
  std::uint64_t major_faults = 0;
  std::uint64_t own_cpu_ticks = 0;  // user and system
  std::uint64_t cpu_ticks = 0;      // with those of the children that it has waited for
  std::uint64_t threads = 0;
  std::uint64_t began_ticks = 0;  // since boot; with the PID, it identifies a process
  std::uint64_t virtual_bytes = 0;
  std::uint64_t resident_bytes = 0;
  int wait_status =
      0;  // as waitpid() gives it; 0 while it lives, or if the reader may not trace it
};

/// Fails with Code::Corrupt unless `text` is a whole stat line.
Result<ProcessStat> parse_stat(std::string_view text);

/// These three can block. Code::NotFound: the process or thread is gone. Errors have no text.
Result<ProcessStat> stat_of(pid_t pid);
/// `folder` and `path` are as for openat().
Result<ProcessStat> read_stat(int folder, const std::string& path);
/// Reads an open stat file anew. It never shows a later process with the same PID.
Result<ProcessStat> read_stat(const Descriptor& file);

/// The error for `errno` after a failed call on /proc/PID: Code::NotFound or Code::Io.
std::unexpected<Error> proc_failure();

}  // namespace fettle::io
