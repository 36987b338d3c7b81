#include "core/repair/stops/slow_stop.h"

#include "core/health/hangs.h"
#include "core/health/liveness.h"
#include "core/health/starts.h"
#include "core/repair/next/restart_policy.h"
#include "core/repair/own_playbooks.h"
#include "core/repair/parts.h"
#include "core/state/run_facts.h"

namespace fettle::core {
namespace slow_stops {
namespace {

constexpr const char* kKillAfter = "kill_after";

enum class Act : std::uint8_t { Other, Stop, Restart };

Act act_of(const State& state, const Run& run) {
  if (state.level < kGateSlowStops) return Act::Other;
  const Declared& declared = playbook_of(state, run).steps[run.step].declared;
  if (declared.what != Uses::Unit || !declared.means.lowers) return Act::Other;
  const PartAct* part = part_act(run.steps[run.step]);
  if (part != nullptr && part->round != Round::Whole)
    return part->round == Round::Stop ? Act::Stop : Act::Other;
  return declared.means.does == Does::Restart ? Act::Restart : Act::Stop;
}

/// Releases up to 0.7.0 stored a default in each step, and in Spec::own too.
bool has_stored_default(const Spec& spec, const Options& input) {
  const Options& own = spec.own.at(Does::Restart).input;
  return own.contains(kKillAfter) && input.contains(kKillAfter) &&
         own.at(kKillAfter) == input.at(kKillAfter);
}

}  // namespace
}  // namespace slow_stops

void choose_kill_after(const State& state, const Run& run, const std::string& unit,
                       Options& input) {
  using namespace slow_stops;
  if (act_of(state, run) == Act::Other) return;
  if (has_stored_default(state.spec, input)) input.erase(kKillAfter);
  const StepProgress& step = run.steps[run.step];
  const ServiceSpec& service = *find_service(state.spec, state.nodes.at(step.node).service);
  const bool is_own = part_act(step) != nullptr || unit == spec_of(state, step.node)->unit;
  if (is_own && is_hung(state, service, step.node))
    input.try_emplace(kKillAfter, hung_killed_after(state));
}

Duration attempt_length(const State& state, const Run& run, const Options& input) {
  using namespace slow_stops;
  const StepProgress& step = run.steps[run.step];
  const PartAct* part = part_act(step);
  const bool is_timed_by_fettle =
      run.playbook == kOperatorStop || (part != nullptr && part->round == Round::Stop);
  if (is_timed_by_fettle && act_of(state, run) == Act::Stop && !input.contains(kKillAfter))
    return kSlowStopWithin;
  return act_length(step, input, state.now);
}

Time slow_stop_due(const State& state, const Run& run) {
  using namespace slow_stops;
  return act_of(state, run) == Act::Other ? kNever : state.now + kSlowStopAlertsAfter;
}

bool still_stops(const State& state, const Run& run) {
  using namespace slow_stops;
  const StepProgress& step = run.steps[run.step];
  if (!state.nodes.contains(step.node) || !is_live(state, step.tasks.front().host)) return false;
  if (act_of(state, run) == Act::Stop) return true;
  const NodeState& node = state.nodes.at(step.node);
  return node.start.ordered && node.start.life != 0 && !has_no_process(node);
}

}  // namespace fettle::core
