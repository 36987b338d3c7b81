// Turns the slots of llama-server into the counters that other engines export (EngineCounters).
// It decides nothing about a hang. Pure; it has no clock.
#pragma once

#include <optional>
#include <span>
#include <vector>

#include "core/model/step_facts.h"
#include "core/model/time.h"
#include "core/model/value.h"

namespace fettle::core {

/// The counts of one entry of /slots, in tokens.
struct Slot {
  bool busy = false;
  double task = 0;     // the ID of its newest request
  double context = 0;  // the most that it can hold
  double written = 0;
  /// The part of the prompt that is cached or computed. Older releases, such as b9222, lack it.
  std::optional<double> read;
  std::optional<double> held;  // all that it has, with the batch that is being computed
  friend bool operator==(const Slot&, const Slot&) = default;
};

/// Follows the slots of one llama-server process.
class SlotProgress {
 public:
  /// The default of llama-server's `--batch-size`.
  static constexpr double kBatchTokens = 2048;

  explicit SlotProgress(double batch_tokens = kBatchTokens) : batch_tokens_(batch_tokens) {}

  void take(std::vector<Slot> slots, Time at);
  /// The request for /slots still waits, so the server is within a step or hangs.
  void unanswered() { silent_ = true; }

  [[nodiscard]] bool is_known() const { return !slots_.empty(); }
  [[nodiscard]] double running() const;
  /// The newest response that showed progress.
  [[nodiscard]] Time moved_at() const { return moved_at_; }
  [[nodiscard]] StepFacts step() const;

 private:
  double batch_tokens_;
  std::vector<Slot> slots_;
  Time moved_at_;
  bool silent_ = false;
};

/// One heartbeat for all servers of a node: Ollama runs one for each loaded model. It follows the
/// busy server that has stood still longest, so a model that works hides none that hangs.
class SlotCounters {
 public:
  /// Adds to the `readings` of the node's metrics, which may be empty. Slots that stay idle give no
  /// heartbeat, because a request may wait in front of them, as for a load. `servers` are known,
  /// and at least one.
  StepFacts add(std::span<const SlotProgress* const> servers, Values& readings);

 private:
  Time moved_at_;
  double moves_ = -1;  // the first reading is none
};

}  // namespace fettle::core
