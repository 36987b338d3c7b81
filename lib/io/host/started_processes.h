// StartedProcesses: which of a host's new processes may be the engine that a restart command
// started. A command can hand the start to a supervisor, which leaves no trace in /proc. A doubt
// counts in favour of the start. docs/dev/corner-cases.md lists the rules.
#pragma once

#include <sys/types.h>

#include <cstdint>
#include <map>
#include <string>

#include "core/model/time.h"

namespace fettle::io {

/// One run of a restart command.
struct CommandRun {
  core::Time began;
  std::string mark;        // NAME=value, which only this run had in its environment
  std::uint16_t port = 0;  // of its node
};

struct NewProcess {
  pid_t parent = 0;
  core::Time began;
  bool has_mark = false;
  bool names_port = false;     // in its arguments
  bool is_supervised = false;  // by a known supervisor or container runtime
  bool is_login = false;       // it is a program that opens a user's session
  std::uint64_t memory_bytes = 0;
  std::uint64_t cpu_ticks = 0;
  bool waits_for_disk = false;
};
using NewProcesses = std::map<pid_t, NewProcess>;

/// Those that began with or after `run`, without kernel threads and this process's own. It blocks.
NewProcesses read_new_processes(const CommandRun& run);

/// Pure.
class StartedProcesses {
 public:
  /// `ended`: when the command did.
  explicit StartedProcesses(core::Time ended) : ended_(ended) {}

  /// Takes the next reading. True: a process that has run for a while may be the loading engine.
  bool take(const NewProcesses& all, core::Time now);

 private:
  [[nodiscard]] bool is_started(pid_t pid, const NewProcesses& all) const;
  [[nodiscard]] bool replaces_one(const NewProcess& process, const NewProcesses& all) const;
  [[nodiscard]] bool seems_to_load(pid_t pid, const NewProcess& process) const;

  core::Time ended_;
  NewProcesses previous_;  // the last reading
  NewProcesses started_;   // of those, the command's
};

}  // namespace fettle::io
