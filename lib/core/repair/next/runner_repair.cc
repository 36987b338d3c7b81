#include "core/repair/next/runner_repair.h"

#include <algorithm>

#include "core/health/host_reports.h"
#include "core/health/votes.h"
#include "core/repair/next/restart_policy.h"
#include "core/repair/restarts.h"

namespace fettle::core {
namespace {

bool only_a_runner_hangs(const State& state, const std::string& name) {
  const NodeState& node = state.nodes.at(name);
  if (state.level < kGateRunners || !node.incident || !is_slowness(node.cause)) return false;
  const bool server_fails = std::ranges::any_of(node.answers, [](const auto& one) {
    return (one.first.from == From::Each || one.first == kHardware) &&
           one.second.verdict == Verdict::Down;
  });
  const bool is_found = count_finding(node, kProcess, &Findings::one_runner) > 0 ||
                        count_finding(node, kProgress, &Findings::one_runner) > 0;
  // A host without a leader journals and reports only whole restarts.
  return is_found && !server_fails && !state.on_its_own && can_restart(state, name) &&
         spec_of(state, name)->parts.empty() &&
         restarts_in_vain(state.incidents.at(*node.incident)) == 0;
}

}  // namespace

void try_runner_first(const State& state, const std::string& name, PlaybookSpec& restart) {
  if (!only_a_runner_hangs(state, name)) return;
  for (StepSpec& step : restart.steps) {
    if (step.declared.means.does != Does::Restart) continue;
    step.input[kOnlyRunner] = true;
    step.retry = {.count = 1, .delay = std::chrono::seconds(1)};
  }
}

void adapt_runner_attempt(const StepProgress& step, Options& input) {
  // The first attempt has not stopped the unit. If that is stopped now, an operator did it.
  if (step.attempt > 0 && input.erase(kOnlyRunner) > 0) input["again"] = false;
}

bool ends_only_runner(const State& state, const Run& run) {
  if (run.origin != Origin::Repair) return false;
  for (std::size_t i = 0; i < run.steps.size(); ++i) {
    if (!playbook_of(state, run).steps.at(i).input.contains(kOnlyRunner)) continue;
    const StepProgress& step = run.steps[i];
    return step.attempt == 0 || (step.attempt == 1 && step.state != StepState::Waiting);
  }
  return false;
}

bool spares_other_models(const State& state, const std::string& name) {
  // Also while a guard holds the second attempt back. The restart itself ends the requests.
  const auto began_with_runner = [&](const Run& run) {
    return run.origin == Origin::Repair &&
           std::ranges::any_of(playbook_of(state, run).steps, [](const StepSpec& step) {
             return step.input.contains(kOnlyRunner);
           });
  };
  return only_a_runner_hangs(state, name) ||
         std::ranges::any_of(runs_at(state, name), began_with_runner);
}

}  // namespace fettle::core
