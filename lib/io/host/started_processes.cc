#include "io/host/started_processes.h"

#include <unistd.h>

#include <algorithm>
#include <array>
#include <optional>
#include <string_view>
#include <utility>
#include <vector>

#include "io/host/proc_files.h"
#include "io/host/process_stat.h"
#include "io/host/watched_process.h"

namespace fettle::io {
namespace {

/// A supervisor may begin the start so long after the command has ended.
constexpr core::Duration kHandOverWithin = std::chrono::seconds(5);
/// A process that ends sooner may be one of a crash loop.
constexpr core::Duration kStartedLasts = std::chrono::seconds(5);
/// An engine that loads has more memory than this, and a shell or a monitor less.
constexpr std::uint64_t kLoadingEngineBytesMin = std::uint64_t{64} << 20U;

// These names are as /proc has them: in at most 15 characters.
constexpr std::array<std::string_view, 4> kSupervisorNames{"supervisord", "runsv", "s6-supervise",
                                                           "supervise-daemo"};
constexpr std::array<std::string_view, 2> kContainerMonitorNames{"containerd-shim", "conmon"};
/// A new systemd is that of a user who logs in.
constexpr std::array<std::string_view, 5> kLoginNames{"sshd", "sshd-session", "dropbear", "login",
                                                      "systemd"};

bool runs_under_supervisor(pid_t pid) {
  const std::string parent = short_name_of(parent_of(pid)).value_or("");
  return std::ranges::count(kSupervisorNames, parent) > 0 ||
         std::ranges::count(kContainerMonitorNames, short_name_of(pid).value_or("")) > 0 ||
         (parent == "systemd" && text_of_process(pid, "cgroup").contains(":/system.slice/"));
}

/// A URL is a client's argument.
bool has_port_argument(pid_t pid, const std::string& port) {
  return std::ranges::any_of(arguments_of(pid), [&](const std::string& word) {
    return !word.contains('/') && word.substr(word.find_last_of("=:") + 1) == port;
  });
}

std::optional<NewProcess> read_if_new(pid_t pid, const CommandRun& run) {
  constexpr core::Duration kClockTick = std::chrono::milliseconds(20);
  const auto process = MainProcess::open(pid);
  if (!process || process->began() < run.began - kClockTick) return std::nullopt;
  const auto stat = stat_of(pid);
  if (!stat || stat->virtual_bytes == 0) return std::nullopt;
  return NewProcess{.parent = stat->parent,
                    .began = process->began(),
                    .has_mark = text_of_process(pid, "environ").contains(run.mark + '\0'),
                    .names_port = has_port_argument(pid, std::to_string(run.port)),
                    .is_supervised = runs_under_supervisor(pid),
                    .is_login = std::ranges::count(kLoginNames, stat->name) > 0,
                    .memory_bytes = stat->resident_bytes,
                    .cpu_ticks = stat->own_cpu_ticks,
                    .waits_for_disk = stat->state == 'D'};
}

bool has_same_process(const NewProcesses& all, pid_t pid, const NewProcess& process) {
  return all.contains(pid) && all.at(pid).began == process.began;
}

}  // namespace

NewProcesses read_new_processes(const CommandRun& run) {
  NewProcesses all;
  for (const pid_t pid : all_processes()) {
    if (const auto process = read_if_new(pid, run)) all.emplace(pid, *process);
  }
  if (getpid() == 1) return all;  // as a container's first process, fettled adopts the engine
  for (const pid_t own : processes_below(getpid())) all.erase(own);
  return all;
}

bool StartedProcesses::take(const NewProcesses& all, core::Time now) {
  NewProcesses started;
  bool may_load = false;
  for (const auto& [pid, process] : all) {
    if (is_started(pid, all)) started.emplace(pid, process);
    if (now - process.began < kStartedLasts) continue;
    may_load = may_load || started.contains(pid) || seems_to_load(pid, process);
  }
  started_ = std::move(started);
  previous_ = all;
  return may_load;
}

bool StartedProcesses::is_started(pid_t pid, const NewProcesses& all) const {
  bool is_handed_over = false;
  // The parents were not read at one moment, so they may form a circle.
  for (std::size_t steps = 0; steps < all.size() && all.contains(pid); ++steps) {
    const NewProcess& one = all.at(pid);
    if (one.has_mark || has_same_process(started_, pid, one)) return true;
    if (one.is_login) return false;
    is_handed_over = is_handed_over || one.began <= ended_ + kHandOverWithin || one.is_supervised ||
                     (!previous_.contains(pid) && replaces_one(one, all));
    pid = one.parent;
  }
  return is_handed_over;
}

/// As the next command of a shell does, or the next attempt of a supervisor.
bool StartedProcesses::replaces_one(const NewProcess& process, const NewProcesses& all) const {
  return std::ranges::any_of(started_, [&](const auto& old) {
    return old.second.parent == process.parent && !has_same_process(all, old.first, old.second);
  });
}

bool StartedProcesses::seems_to_load(pid_t pid, const NewProcess& process) const {
  const bool works = process.waits_for_disk || !has_same_process(previous_, pid, process) ||
                     previous_.at(pid).cpu_ticks != process.cpu_ticks;
  return process.names_port || (works && process.memory_bytes >= kLoadingEngineBytesMin);
}

}  // namespace fettle::io
