// ProgressProbe: a model of the probe `engine` at one node. It reads /slots and /metrics in the
// order of probes/engine.cc, and core::SlotProgress turns the slots into counters.
#pragma once

#include "core/detect/slot_progress.h"
#include "tests/sim/fleets/canary.h"

namespace fettle::sim::fleets {

class ProgressProbe {
 public:
  using Done = Canary::Done;

  /// `sees_processes`: its member does, and so finds an Ollama's runners.
  ProgressProbe(Play& play, Node& node, const Canary& canary, Canary::UsersSay users,
                bool sees_processes);

  /// It may call `done` at once, or never: the caller has the timeout.
  void read(const Done& done);

 private:
  [[nodiscard]] bool knows_of_work();
  void read_runner(const Done& done);
  void read_slots(std::function<void()> then);
  void read_metrics(const Done& done, bool has_read_slots);
  [[nodiscard]] core::Sample passed(bool has_read_slots);

  Play& play_;
  Node& node_;
  const Canary& canary_;
  Canary::UsersSay users_;
  bool sees_processes_;
  core::SlotProgress slots_;
  core::SlotCounters counters_;
  core::Values metrics_;      // the newest
  std::uint64_t runner_ = 0;  // of Ollama, whose slots those are
  Instant busy_for_{0};
  bool request_is_open_ = false;  // for /slots; it outlasts a probe
  std::uint64_t reads_ = 0;
  std::function<void()> after_slots_;
};

}  // namespace fettle::sim::fleets
