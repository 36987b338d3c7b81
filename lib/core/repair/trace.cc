#include "core/repair/trace.h"

#include "core/health/incidents.h"
#include "core/model/expression.h"
#include "core/model/playbook_traits.h"
#include "core/repair/limits.h"
#include "core/repair/matching.h"
#include "core/repair/playbook_values.h"
#include "core/repair/refusals.h"
#include "core/repair/run_history.h"
#include "core/repair/rungs.h"

namespace fettle::core {
namespace {

std::string condition_with_values(const State& state, const std::string& name,
                                  const std::string& condition, const char* verb) {
  const auto read = Expression::read(condition);
  return "`" + condition + "` " + verb +
         (read ? ": " + read->values_in_words(look_up(state, name, nullptr)) : "");
}

std::string why_not_taken(const std::string& name, const NodeState& node,
                          const TriggerSpec& trigger) {
  const std::string verdict(to_string(node.verdict));
  if (to_string(trigger.verdict) != verdict)
    return "its trigger is `" + std::string(to_string(trigger.verdict)) + "`, and " + name +
           " is " + verdict;
  return "its trigger does not take a fault of the class `" +
         std::string(to_string(node.cause_of.fault_class)) + "` with the reason `" +
         std::string(to_string(node.cause)) + "`: " + node.reason;
}

/// Its trigger, its conditions and its attempts allow a run.
std::string why_not_chosen(const State& state, const std::string& name,
                           const PlaybookSpec& playbook, const Plan& plan) {
  const NodeState& node = state.nodes.at(name);
  if (playbook.mode == Mode::Observe)
    return "its mode is observe, so it only records what it would do";
  if (plan.repair && plan.repair->playbook.name == playbook.name)
    return plan.repair->holds.empty() ? "it is chosen" : to_string(plan.repair->holds.front());
  if (plan.repair && plan.repair->playbook.origin == Origin::File)
    return "the playbook " + plan.repair->playbook.name + " comes first";
  if (const auto hold = freeze_hold(state, node.service)) return to_string(*hold);
  if (const auto hold = pace_hold(state, playbook, name)) return to_string(*hold);
  if (plan.repair) return "the built-in repair comes first";
  if (const auto open = open_runs_of(state, name); !open.empty())
    return "a run of " + state.runs.at(open.front()).playbook + " comes first";
  if (!node.incident) return name + " has no incident";
  return name + " is left to an operator, to a rollout, or to a playbook that has run";
}

}  // namespace

std::optional<Hold> own_limits_hold(const State& state, const std::string& name,
                                    const PlaybookSpec& playbook) {
  if (const std::string* condition = unmet(state, name, playbook))
    return Hold{.reason = condition_with_values(state, name, *condition, "does not hold")};
  const Time until = used_up_until(state, playbook, name);
  if (until <= state.now) return std::nullopt;
  return Hold{Rule::Throttle,
              "its `max_attempts` of " + std::to_string(playbook.limits.max_attempts) + " within " +
                  to_string(playbook.limits.window) + " are used up",
              until};
}

std::string trace_of(const State& state, const std::string& name, const PlaybookSpec& playbook,
                     const Plan& plan) {
  const NodeState& node = state.nodes.at(name);
  if (!is_for_service(playbook, node.service)) return "its trigger names other services";
  if (const Status allowed = check_trigger_allowed(state, *spec_of(state, name), playbook);
      !allowed)
    return "its trigger cannot fire: " + allowed.error().what;
  if (is_event(playbook.trigger.verdict)) {
    const auto known = node.triggers.find(playbook.name);
    const std::string mode = playbook.mode == Mode::Observe ? "; its mode is observe" : "";
    return "its trigger `" + std::string(to_string(playbook.trigger.verdict)) + "` " +
           (known == node.triggers.end() || known->second.outcome.empty() ? "has not fired"
                                                                          : known->second.outcome) +
           mode;
  }
  if (const Tried* tried = tried_for(state, node, playbook.name))
    return "it has run for this fault: run " + std::to_string(tried->newest.value);
  if (!takes(playbook, node)) return why_not_taken(name, node, playbook.trigger);
  if (stands_at(playbook, node) > state.now)
    return "the verdict has not lasted for " + to_string(playbook.trigger.lasts);
  if (const auto hold = own_limits_hold(state, name, playbook)) return hold->reason;
  return why_not_chosen(state, name, playbook, plan);
}

Texts trace_at(const State& state, const std::string& name, const Plan& plan) {
  Texts trace;
  for (const PlaybookSpec& playbook : state.spec.playbooks) {
    if (playbook.trigger.verdict != Trigger::Manual &&
        is_for_service(playbook, state.nodes.at(name).service))
      trace[playbook.name] = trace_of(state, name, playbook, plan);
  }
  return trace;
}

void record_trace(Applying& ap, const std::string& name, const Plan& plan) {
  constexpr std::size_t kTracedMax = 50;
  const State& state = ap.state;
  const NodeState& node = state.nodes.at(name);
  if (state.level < kGateTriggers || !node.incident) return;
  for (const PlaybookSpec& playbook : state.spec.playbooks) {
    if (playbook.trigger.verdict >= Trigger::Manual || !is_for_service(playbook, node.service))
      continue;
    Texts& trace = ap.state.incidents.at(*node.incident).trace;
    if (trace.size() >= kTracedMax && !trace.contains(playbook.name)) continue;
    std::string& kept = trace[playbook.name];
    // What follows from the repair must not replace what was decided about the fault.
    const bool has_run = tried_for(state, node, playbook.name) != nullptr;
    const bool is_weighed = to_string(playbook.trigger.verdict) == to_string(node.verdict) &&
                            !is_being_restarted(state, name);
    if (!kept.empty() && !has_run && !is_weighed) continue;
    const std::string now = trace_of(state, name, playbook, plan);
    if (kept.starts_with(now)) continue;
    kept = now;
    for (const std::string& condition : playbook.conditions) {
      if (has_run) kept += "; " + condition_with_values(state, name, condition, "held");
    }
  }
}

}  // namespace fettle::core
