// A running nginx, as /proc shows it. All of it blocks.
#pragma once

#include <cstdint>
#include <optional>
#include <set>
#include <string>
#include <vector>

#include "base/result.h"

namespace fettle::directors::nginx {

struct Master {
  int pid = 0;
  std::string program;
  std::vector<std::string> arguments;  // the -c, -p, -e and -g that it was started with
  std::string config;                  // its main file; empty: not found
  bool in_container = false;           // it has another root directory
};

struct Worker {
  int pid = 0;
  unsigned user = 0;
  bool retiring = false;  // after a reload: it only finishes its requests
};

/// True for a process in a container. False if that cannot be told, as for another user's process.
bool has_other_root(int pid);
/// NotFound: that process is no nginx master.
Result<Master> master_at(int pid);
/// The master that `pid_file` names. It must run as this process's user, outside a container.
Result<Master> find_master(const std::string& pid_file);
/// The master in a container: its first process `pid`, or one below it.
Result<Master> master_under(int pid);
/// Where this host sees the master's root directory; empty outside a container.
std::string root_of(const Master& master);
/// From 1.29.7 on, nginx speaks HTTP/1.1 to its servers and keeps connections. Nothing: its program
/// shows no version.
std::optional<bool> has_modern_defaults(const Master& master);
/// With its pid, this names a process for good. Nothing: there is no such process.
std::optional<std::uint64_t> start_ticks_of(int pid);
std::vector<Worker> workers_of(int master);
/// The file was changed after the process began, by more than the clocks' coarseness.
bool started_before(int pid, const std::string& file);
/// The inodes of a process's sockets.
Result<std::set<std::uint64_t>> sockets_of(int pid);

}  // namespace fettle::directors::nginx
