// StartReporter: makes the core::StartReport of one node, from what its probe `process` reads.
// core::NodeActivity adds what the start does. Work loop only.
#pragma once

#include <optional>

#include "core/model/host_report.h"
#include "core/model/process_sample.h"
#include "io/loop/blocking_call.h"

namespace fettle::probes {

class NodeProcesses;

class StartReporter {
 public:
  explicit StartReporter(io::Loop& loop) : loop_(loop) {}

  /// A new main process has begun.
  void begin_anew();
  /// Takes the sum of the local parts. `is_down`: by the cluster. True: the node may be starting.
  bool take(const NodeProcesses& processes, const core::ProcessSample& sample, bool is_down);
  /// The result of a connection to the node's port, while it has no process.
  void port_tried(core::Time at, bool accepts);
  void note_memory_kill() { memory_kill_ = true; }

  [[nodiscard]] core::StartReport report(const NodeProcesses& processes) const;

 private:
  bool read_recipe(const NodeProcesses& processes);

  io::Loop& loop_;
  core::Sight sight_ = core::Sight::None;  // it outlasts a start: a unit starts the same program
  core::StartRecipe recipe_;
  core::Time recipe_due_;
  std::optional<io::BlockingCall> reading_;
  int open_samples_ = 0;  // since the port opened, as far as they look for its owner
  core::Time accepts_since_ = core::kNever;
  bool port_taken_ = false;
  bool memory_kill_ = false;
};

}  // namespace fettle::probes
