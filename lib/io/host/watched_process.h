// A running service as /proc shows it: whether its main process lives, and what all of its
// processes use. Everything here reads files that can block, so never call it on a loop.
#pragma once

#include <sys/types.h>

#include <cstdint>
#include <map>
#include <memory>
#include <optional>
#include <set>
#include <string>
#include <vector>

#include "core/model/time.h"
#include "core/model/unit_name.h"
#include "io/host/core_wait.h"
#include "io/host/memory_counts.h"
#include "io/host/open_devices.h"
#include "io/host/process_activity.h"
#include "io/loop/descriptor.h"

namespace fettle::io {

/// Sees an exit as it begins. The kernel frees a process's memory before it closes the sockets and
/// notifies the parent or a pidfd, which takes long with gigabytes.
class MainProcess {
 public:
  enum class Life : std::uint8_t {
    Alive,
    Ending,  // all of its threads are exiting, or it dumps a core; its sockets may be open
    Gone
  };

  /// Nothing unless it is alive. A later process with the same PID is never mistaken for it.
  static std::optional<MainProcess> open(pid_t pid);

  /// Costs one read while it lives. A failure to read counts as no change.
  Life poll();
  /// As waitpid() gives it. Zero also if it is not known.
  [[nodiscard]] int wait_status() const { return wait_status_; }
  /// On CLOCK_BOOTTIME.
  [[nodiscard]] core::Time began() const { return began_; }

 private:
  bool may_have_live_thread();

  Descriptor folder_;  // /proc/PID
  Descriptor thread_;  // the stat file of one live thread
  core::Time began_;
  Life life_ = Life::Alive;
  int wait_status_ = 0;
  bool doubted_ = false;  // the previous poll found no live thread either
};

struct GroupUsage {
  /// What a close reading adds, from each thread and each open file.
  struct Details {
    bool waits_for_disk = false;  // a thread is in state D
    /// One is in state R, as it was at the previous reading: it runs, or waits for a core. Of many
    /// threads that only wake up, some other one often is.
    bool runnable = false;
    OpenDevices devices;
  };

  core::Time at;
  std::vector<pid_t> pids;  // sorted
  core::Duration cpu{0};    // with that of reaped children; it falls if a process leaves the group
  core::Duration main_cpu{0};    // the part of the main process
  std::uint64_t disk_reads = 0;  // bytes, with a page for each major fault
  std::uint64_t disk_writes = 0;
  std::uint64_t memory_bytes = 0;
  std::uint64_t mapped_bytes = 0;          // of those: files and shared memory
  std::map<pid_t, std::uint64_t> workers;  // the anonymous bytes of each process but the main one
  /// The CPU time of the processes in state T, if any. A shell beside an engine does not count.
  std::optional<core::Duration> stopped_cpu;
  bool compiles = false;    // a process is a compiler or a build tool
  bool has_engine = false;  // a process is one in which a known inference engine computes
  /// The arguments of a container's client among a unit's processes, such as `docker run`.
  std::vector<std::string> client;
  pid_t container_main = 0;  // of the container that the unit wraps; its processes are included
  bool hidden_container = false;  // there is a client, but neither its container nor an engine
  bool is_whole = false;          // no process was left out
  std::optional<Details> details;
  std::optional<ProcessActivity> activity;  // added by a caller that needs it
  /// CoreWait's result since the previous reading. Nothing: it was not read.
  std::optional<double> contention;
  std::uint64_t faulted_bytes = 0;  // as in core::ProcessSample
  core::MemoryCounts memory_counts;
};

struct GroupMember {
  pid_t parent = 0;
  std::uint64_t memory_bytes = 0;
};
/// The processes of a container that say nothing of its engine, such as a health check or an
/// operator's shell: each tree that was started from outside, and is too small to be an engine.
std::vector<pid_t> visitors_among(const std::map<pid_t, GroupMember>& members, pid_t main);

/// A container's first process.
struct ContainerProcess {
  std::string id;
  pid_t pid = 0;
  friend bool operator==(const ContainerProcess&, const ContainerProcess&) = default;
};

/// The processes of the control group that is named after a unit or a container's ID. Where there
/// is no such group: the main process and its descendants. At most kUnitProcessesMax.
class ProcessGroup {
 public:
  /// A container's visitors are left out. Under `fettle up` the group is all that the main
  /// process's parent has below it, which includes workers whose own parent has ended.
  ProcessGroup(pid_t main, const std::string& name, core::UnitKind kind);

  /// Has read() include a container that the unit wraps. It finds Podman's by itself, as the child
  /// of the monitor that stays in the unit.
  void include(ContainerProcess container) { wrapped_ = std::move(container); }

  [[nodiscard]] GroupUsage read(bool with_details) const;
  /// Any thread may call it.
  [[nodiscard]] core::MemoryCounts memory_counts() const {
    return read_memory_counts(memory_folder_);
  }

 private:
  struct Members;
  [[nodiscard]] Members members() const;
  void add_container(Members& members, GroupUsage& usage) const;

  ContainerProcess wrapped_;
  pid_t main_;
  pid_t root_;  // of the tree, where there is no control group
  bool is_container_;
  std::string folder_;         // of the control group; empty: there is none
  std::string memory_folder_;  // the same, of the memory controller

  /// What read() keeps of its previous reading. Copies share it, so only one thread may read them.
  struct Previous {
    std::set<std::string> runnable;  // the threads, by their files
    CoreWait threads;
    core::Duration cpu{0};
    std::size_t count = 0;                  // of threads
    std::map<pid_t, std::uint64_t> faults;  // of those that were busy
    DeviceReader devices;
  };
  [[nodiscard]] std::optional<double> read_contention(const GroupUsage& usage) const;
  [[nodiscard]] std::uint64_t read_faulted_bytes() const;
  std::shared_ptr<Previous> previous_ = std::make_shared<Previous>();
};

}  // namespace fettle::io
