#include "core/state/run_facts.h"

#include <algorithm>

namespace fettle::core {

bool takes_capacity(const Run& run) {
  const StepProgress* step = step_of(run);
  const bool promised = acts_at_once(run);
  const bool goes_on = run.awaits == Awaits::Nothing;
  return step != nullptr && goes_on && (step->attempt > 0 || promised) &&
         (step->means.does == Does::TakeOut || step->means.lowers);
}

bool repairs(const Meaning& means) {
  return means.does == Does::Restart || means.does == Does::Work;
}

Time repaired_at(const Run& run) {
  const bool any =
      std::ranges::any_of(run.steps, [](const StepProgress& step) { return repairs(step.means); });
  return any && run.state == RunState::Succeeded ? run.finished : Time{};
}

RunId planned_work_at(const State& state, const std::string& node) {
  for (const Run& run : runs_at(state, node)) {
    const bool planned = run.planned || (!run.incident && !is_builtin(run.origin));
    if (!planned || run.mode == Mode::Observe || !concerns(run, node)) continue;
    const bool stopped = std::ranges::any_of(run.steps, [&](const StepProgress& step) {
      const bool stops = step.means.does == Does::TakeOut || step.means.lowers;
      return stops && step.node == node && step.attempt > 0;
    });
    if (stopped) return run.id;
  }
  return RunId{0};
}

bool is_planned_work(const State& state, const Incident& incident) {
  const auto run = state.runs.find(incident.work);
  return run != state.runs.end() && !is_over(run->second.state) &&
         run->second.awaits == Awaits::Nothing;
}

bool attempt_is_closed(const Run& run) {
  if (run.step >= run.steps.size()) return true;
  const auto& tasks = run.steps[run.step].tasks;
  return std::ranges::none_of(
      tasks, [](const TaskProgress& task) { return task.state == TaskState::Open; });
}

Time end_of(const Run& run) { return run.cancelling ? kNever : run.ends_by; }

std::optional<Time> acts_until(const Run& run) {
  if (attempt_is_closed(run)) return std::nullopt;
  if (run.awaits != Awaits::Nothing) return end_of(run);
  const StepProgress& step = run.steps[run.step];
  return std::min({end_of(run), step.deadline + kTaskMargin, step.slow_stop_at});
}

}  // namespace fettle::core
