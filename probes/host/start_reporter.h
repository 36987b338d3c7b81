// StartReporter: makes the core::StartReport of one node, from what its probe `process` reads.
// Work loop only.
#pragma once

#include "core/detect/idle_start.h"
#include "core/model/host_report.h"

namespace fettle::probes {

class NodeProcesses;

class StartReporter {
 public:
  /// A new main process has begun.
  void begin_anew();
  /// Takes the sum of the local parts, and asks them for what the next sample needs.
  /// `gpu_rests`: all their devices can be read, and none works. `is_down`: by the cluster.
  void take(const NodeProcesses& processes, core::ProcessSample sample, bool gpu_rests,
            bool is_down);
  /// The result of a connection to the node's port, while it has no process.
  void port_tried(core::Time at, bool accepts);
  void note_memory_kill() { memory_kill_ = true; }

  [[nodiscard]] core::StartReport report(const NodeProcesses& processes, core::Time now) const;

 private:
  core::Sight sight_ = core::Sight::None;  // it outlasts a start: a unit starts the same program
  core::IdleStart idle_;
  core::Time sampled_at_;
  int open_samples_ = 0;  // since the port opened, as far as they look for its owner
  core::Time accepts_since_ = core::kNever;
  bool port_taken_ = false;
  bool memory_kill_ = false;
};

}  // namespace fettle::probes
