// StartReporter: makes the core::StartReport of one node, from what its probe `process` reads.
// core::ActivityRecorder adds what the start does. Work loop only.
#pragma once

#include <optional>

#include "core/model/host_report.h"
#include "core/model/process_sample.h"
#include "io/loop/blocking_call.h"
#include "probes/host/start_time_reader.h"

namespace fettle::probes {

class NodeProcesses;

class StartReporter {
 public:
  /// `host` may be null, but then take() must not be called.
  StartReporter(io::Loop& loop, HostContext* host) : loop_(loop), host_(host) {}

  /// A new main process has begun.
  void begin_anew();
  /// Takes the sum of the local parts. `is_down`: by the cluster. True: the node may be starting.
  bool take(const NodeProcesses& processes, const core::ProcessSample& sample, bool is_down);
  /// The result of a connection to the node's port, while it has no process.
  void port_tried(core::Time at, bool accepts);
  void note_memory_kill() { memory_kill_ = true; }

  /// Its `took` is what the node's unit or log shows, or zero.
  [[nodiscard]] core::StartReport report(const NodeProcesses& processes) const;

 private:
  bool read_recipe(const NodeProcesses& processes);
  void seek_start_time(const PartProcesses& part, const core::ProcessSample& sample);

  io::Loop& loop_;
  HostContext* host_;
  core::Sight sight_ = core::Sight::None;  // it outlasts a start: a unit starts the same program
  bool had_engine_ = false;                // the same: an engine's own program has had the port
  bool before_engine_ = false;             // a start script runs some other program
  core::StartRecipe recipe_;
  core::Time recipe_due_;
  std::optional<io::BlockingCall> reading_;
  int open_samples_ = 0;  // since the port opened, as far as they look for its owner
  core::Time accepts_since_ = core::kNever;
  bool port_taken_ = false;
  bool memory_kill_ = false;
  std::optional<bool> adopted_;  // the process was old when it was first seen
  bool responded_ = false;
  std::optional<StartTimeReader> start_time_;
  core::Duration took_{0};
};

}  // namespace fettle::probes
