#include "core/detect/slot_progress.h"

#include <algorithm>
#include <utility>

#include "core/detect/engine_counters.h"

namespace fettle::core {
namespace {

/// The slot holds its whole prompt and what it wrote, and at most a draft beyond that.
bool slot_only_writes(const Slot& slot) {
  constexpr double kDraftTokensMax = 64;
  if (!slot.read || !slot.held || slot.written == 0) return false;
  const double beyond = *slot.held - *slot.read - slot.written;
  return beyond >= -1 && beyond <= kDraftTokensMax;
}

}  // namespace

void SlotProgress::take(std::vector<Slot> slots, Time at) {
  // A release that counts no prompt tokens responds only between two steps, so one has ended.
  const bool stepped =
      std::ranges::any_of(slots, [](const Slot& slot) { return slot.busy && !slot.read; });
  if (stepped || slots != slots_) moved_at_ = at;
  slots_ = std::move(slots);
  silent_ = false;
}

double SlotProgress::running() const {
  return std::max(double(std::ranges::count_if(slots_, &Slot::busy)), silent_ ? 1.0 : 0.0);
}

StepFacts SlotProgress::step() const {
  StepFacts step{.from_slots = true, .silent = silent_};
  bool reads = false;
  double in_batch = 0;
  for (const Slot& slot : slots_) {
    if (!slot.busy && !silent_) continue;
    const bool was_used = slot.busy || slot.task > 0;
    step.depth = std::max(step.depth, slot.held.value_or(was_used ? slot.context : 0));
    if (!slot.busy || slot_only_writes(slot)) continue;
    reads = true;
    in_batch += slot.held.value_or(0) - slot.read.value_or(0);
  }
  step.assumes_prompt = silent_ && !reads;  // any slot may have got one since the last response
  if (reads || silent_) step.prompt_tokens = std::max(batch_tokens_, in_batch);
  return step;
}

StepFacts SlotCounters::add(std::span<const SlotProgress* const> servers, Values& readings) {
  // Of idle servers, the one that moved last.
  const SlotProgress& followed = *std::ranges::min(servers, {}, [](const SlotProgress* server) {
    const bool idle = server->running() == 0;
    return std::pair(idle, idle ? -server->moved_at().ns : server->moved_at().ns);
  });
  const bool moved = std::exchange(moved_at_, followed.moved_at()) != followed.moved_at();
  if (moved) ++moves_;
  double running = 0;
  for (const SlotProgress* server : servers) running += server->running();

  const EngineCounters metrics = EngineCounters::in(readings);
  if (metrics.heartbeat || moved || running > 0) {
    readings[kHeartbeat] = metrics.heartbeat.value_or(0) + moves_;
  }
  readings[kRunning] = std::max(running, metrics.running.value_or(0));
  return followed.step();
}

}  // namespace fettle::core
