#include "cli/up/leftovers.h"

#include <unistd.h>

#include <utility>

#include "io/host/proc_files.h"
#include "io/host/process_stat.h"

namespace fettle::cli::up {

Leftovers::Leftovers(io::Loop& loop) : loop_(loop), next_(loop) {
  constexpr core::Duration kReadEvery = std::chrono::seconds(5);
  const auto read = [this] {
    std::erase_if(seen_.shared, [](const auto& file) {
      return access(("/dev/shm/" + file.first).c_str(), F_OK) != 0;
    });
    for (const io::UnitProcess& one : io::look_at(io::processes_below(getpid()))) {
      for (const auto& [name, inode] : one.shared) seen_.shared[name] = inode;
    }
  };
  next_.start_repeating(kReadEvery, [this, read] {
    if (is_done()) submit(read);
  });
}

void Leftovers::remove() {
  submit([this] { io::remove_shared({std::exchange(seen_, {})}); });
}

void Leftovers::submit(std::function<void()> job) {
  if (worker_.submit(loop_, std::move(job), [this] { --jobs_; })) ++jobs_;
}

/// The tracker has one thread. Reading the arguments of a process in state D can block, so such a
/// process may be the tracker: that waits for the disk when it prints its warning.
bool may_be_resource_tracker(pid_t pid) {
  const auto stat = io::stat_of(pid);
  return stat && stat->threads == 1 &&
         (stat->state == 'D' ||
          io::text_of_process(pid, "cmdline").contains("resource_tracker import main"));
}

}  // namespace fettle::cli::up
