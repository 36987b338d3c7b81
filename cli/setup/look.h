// Look: gathers the facts about this host from its files, /proc, systemd, HAProxy and the model
// servers. It changes nothing, and blocks.
#pragma once

#include "base/result.h"
#include "cli/setup/found.h"
#include "spec/member_file.h"

namespace fettle::cli::setup {

/// Fails only for Fettle's own files and for things that an option names. Other problems are notes.
Result<Found> look(const Options& options);

/// The text of one of Fettle's files. Absent: the file does not exist.
Result<std::optional<std::string>> read_if_there(const std::string& path);

/// Empty if it cannot be read: a process may end at any time.
std::string read_proc(const std::string& path);

/// `process`: its folder in /proc.
Words arguments_of(const std::string& process);
int pid_of(const std::string& process);

/// 0: the unit has no main process. Absent: systemd does not tell.
std::optional<int> main_pid_of(const std::string& unit);

/// The listening TCP sockets in the network namespace of `/proc/PID`, by inode.
std::map<std::string, core::Address> read_listening(const std::string& process);

/// The listeners of that process's descendants.
std::vector<Listener> listeners_below(int pid);

}  // namespace fettle::cli::setup
