#include "core/repair/stops/run_phases.h"

#include <algorithm>
#include <span>

namespace fettle::core {

bool has_out(const Run& run, const std::string& node) {
  bool out = false;
  for (const StepProgress& step : run.steps) {
    const bool moved = step.node == node && step.state == StepState::Succeeded;
    if (moved && moves_traffic(step.means.does)) out = step.means.does == Does::TakeOut;
  }
  return out;
}

bool leads_to_stop(const Run& run) {
  const Meaning& means = run.steps.at(run.step).means;
  if (means.does != Does::TakeOut && means.does != Does::AwaitIdle) return means.lowers;
  return run.planned ||
         std::ranges::any_of(std::span(run.steps).subspan(run.step),
                             [](const StepProgress& step) { return step.means.lowers; });
}

bool has_tried_stop(const Run& run, const std::string& node) {
  return std::ranges::any_of(run.steps, [&](const StepProgress& step) {
    return step.node == node && step.attempt > 0 &&
           (step.means.lowers || step.means.changes_version);
  });
}

bool owes_start(const State& state, const Run& run) {
  const std::vector<StepSpec>& specs = playbook_of(state, run).steps;
  const Meaning& now = run.steps.at(run.step).means;
  const bool takes_more = now.lowers || now.does == Does::TakeOut;
  std::set<std::pair<std::string, std::string>> stopped;  // node and unit
  for (std::size_t i = 0; i < run.steps.size(); ++i) {
    const StepProgress& step = run.steps[i];
    const Declared& act = specs.at(i).declared;
    if (act.what != Uses::Unit || step.means.does == Does::Explain) continue;
    const bool starts = !step.means.lowers || step.means.does == Does::Restart;
    const std::pair unit{step.node, act.uses};
    if (i >= run.step && starts && stopped.contains(unit)) return i == run.step || !takes_more;
    if (step.state != StepState::Succeeded) continue;
    if (starts) {
      stopped.erase(unit);
    } else {
      stopped.insert(unit);
    }
  }
  return false;
}

}  // namespace fettle::core
