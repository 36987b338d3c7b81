// When a run needs the clock (core/repair/runs.h).
#include <algorithm>

#include "core/repair/attempts.h"
#include "core/repair/parts.h"
#include "core/repair/runs.h"
#include "core/repair/waits.h"
#include "core/state/run_facts.h"

namespace fettle::core {
namespace {

/// When its present step needs the clock, while no attempt is open.
Time step_due(const State& state, const Run& run) {
  const StepProgress& step = run.steps[run.step];
  if (is_halfway(run)) return step.next_attempt;
  if (must_queue(state, run)) {
    if (step.node == run.node) return kNever;
    const bool again = step.state == StepState::Waiting && step.next_attempt > state.now;
    return again ? step.next_attempt : step.queued_until;
  }
  if (step.state == StepState::Pending) return kNever;
  if (step.state != StepState::Waiting) return kNever;
  if (step.attempt > 0 && step.next_attempt != kNever) return step.next_attempt;
  return std::min(step.deadline, step.next_attempt);
}

}  // namespace

Time run_due(const State& state, const Run& run) {
  if (is_over(run.state) || run.step >= run.steps.size()) return kNever;
  if (const auto until = acts_until(run)) return *until;
  const Time end = end_of(run);
  return run.awaits == Awaits::Nothing ? std::min(end, step_due(state, run)) : end;
}

}  // namespace fettle::core
