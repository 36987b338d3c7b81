// Leftovers: frees the shared memory that the ended processes of an engine leave in /dev/shm.
#pragma once

#include <sys/types.h>

#include <memory>
#include <vector>

#include "io/host/unit_processes.h"
#include "io/loop/timer.h"
#include "io/loop/worker.h"

namespace fettle::cli::up {

class Leftovers {
 public:
  /// From now on it notes which files the descendants of this process have mapped.
  explicit Leftovers(io::Loop& loop);

  /// Call it when no descendant is left.
  void remove();
  [[nodiscard]] bool is_done() const { return jobs_ == 0; }

 private:
  void submit(std::function<void()> job);

  io::Loop& loop_;
  io::UnitProcess seen_;  // only its files; only the worker uses it
  int jobs_ = 0;
  io::Timer next_;
  io::Worker worker_{"engine-memory"};
};

/// Python's helper, which frees what the other processes have registered once they are gone.
bool may_be_resource_tracker(pid_t pid);

}  // namespace fettle::cli::up
