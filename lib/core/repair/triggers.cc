#include "core/repair/triggers.h"

#include "core/health/observed.h"
#include "core/health/panic.h"
#include "core/model/playbook_traits.h"
#include "core/repair/failures.h"
#include "core/repair/limits.h"
#include "core/repair/matching.h"
#include "core/repair/observe_mode.h"
#include "core/repair/run_history.h"
#include "core/repair/rungs.h"
#include "core/repair/runs.h"
#include "core/repair/trace.h"
#include "core/state/in_place.h"
#include "core/state/planned_facts.h"
#include "core/state/time_words.h"

namespace fettle::core {
namespace triggers {
namespace {

const Firing* newest_firing(const NodeState& node, const std::string& playbook) {
  const Firing* newest = nullptr;
  for (const auto& [member, held] : node.opinions) {
    const auto found = held.firings.find(playbook);
    if (found != held.firings.end() && (newest == nullptr || found->second.at > newest->at))
      newest = &found->second;
  }
  return newest;
}

/// Without sight of its process, a node has started if its port was closed before.
bool has_started(const State& state, NodeState& node, TriggerState& known) {
  constexpr Duration kProbesNoticeWithin = std::chrono::seconds(10);
  const bool is_new = std::exchange(known.life, node.start.life) != node.start.life;
  known.due =
      known.due ||
      (node.start.life != 0 ? is_new : node.verdict == Verdict::Down && is_death(node.cause));
  if (!known.due || node.verdict != Verdict::Healthy) return false;
  const Time sure_at =
      node.start.phase == NodeStart::Phase::New ? node.start.began + kProbesNoticeWithin : Time{};
  if (sure_at > state.now) node.weigh_at = std::min(node.weigh_at, sure_at);
  return sure_at <= state.now;
}

/// A condition that still holds is tried again after a failure, within `max_attempts`.
bool is_tried_again(const State& state, const PlaybookSpec& playbook, const TriggerState& known) {
  if (playbook.trigger.verdict != Trigger::When || playbook.limits.max_attempts == 0 ||
      !state.runs.contains(known.run))
    return false;
  const Run& run = state.runs.at(known.run);
  return is_over(run.state) && run.state != RunState::Succeeded && !run.cancelled_by_person &&
         !is_in_doubt(run);
}

/// The firing that waits for a run.
std::optional<Firing> pending(const State& state, NodeState& node, const PlaybookSpec& playbook) {
  TriggerState& known = node.triggers[playbook.name];
  const std::uint64_t digest = stable_hash(encode(playbook.trigger, kGateTriggers));
  if (known.digest != digest) known = {.digest = digest, .handled = state.wall};
  if (playbook.trigger.verdict == Trigger::Started) {
    return has_started(state, node, known) ? std::optional(Firing{state.wall, "it has started"})
                                           : std::nullopt;
  }
  const Firing* firing = newest_firing(node, playbook.name);
  if (playbook.trigger.verdict == Trigger::Schedule) {
    if (firing != nullptr && firing->at > known.handled) {
      known.handled = firing->at;
      known.due = true;
    }
    return known.due ? std::optional(Firing{known.handled,
                                            "its schedule is `" + playbook.trigger.schedule + "`"})
                     : std::nullopt;
  }
  if (firing == nullptr || (firing->at == known.handled && !is_tried_again(state, playbook, known)))
    return std::nullopt;
  return *firing;
}

std::optional<Hold> limit_hold(const State& state, const std::string& name,
                               const PlaybookSpec& playbook) {
  const NodeState& node = state.nodes.at(name);
  if (auto hold = own_limits_hold(state, name, playbook)) return hold;
  if (auto hold = freeze_hold(state, node.service)) return hold;
  if (auto hold = pace_hold(state, playbook, name)) return hold;
  if (is_passive(playbook)) return std::nullopt;
  if (auto hold = failure_hold(state, playbook, name)) return hold;
  const bool is_operators =
      (node.owner == Owner::Person && node.out_by.value == 0) || node.work || is_planned_stop(node);
  if (is_operators) return Hold{.reason = "an operator has stopped it or taken charge of it"};
  if (open_rollout(state, node.service) != nullptr || is_drilled(state, name))
    return Hold{.reason = "a rollout or a drill is under way"};
  if (std::ranges::none_of(playbook.steps, stops_node)) return std::nullopt;
  if (is_unfit(node) || node.verdict == Verdict::Unknown || node.halted)
    return Hold{.reason = "it does not serve, so it is not stopped"};
  return panic_hold(state, node.service);
}

/// A schedule, and a playbook that stops nodes, take a service's nodes in turn.
std::optional<Hold> turn_hold(const State& state, const std::string& name,
                              const PlaybookSpec& playbook) {
  const bool in_turn = playbook.trigger.verdict == Trigger::Schedule ||
                       std::ranges::any_of(playbook.steps, stops_node);
  for (const Run& run : open_runs(state)) {
    const bool is_own =
        run.playbook == playbook.name &&
        (run.node == name || (in_turn && run.service == state.nodes.at(name).service));
    const bool is_there =
        !is_passive(playbook) && (concerns(run, name) || (run.planned && run.node == name));
    if (is_own || is_there)
      return Hold{Rule::Concurrency, "run " + std::to_string(run.id.value) + " comes first"};
  }
  return std::nullopt;
}

/// Its drain would wait for ever.
std::optional<Hold> last_node_hold(const State& state, const std::string& name,
                                   const PlaybookSpec& playbook) {
  if (is_only_node(state, name) || !can_be_planned(playbook) ||
      std::ranges::none_of(playbook.steps, stops_node))
    return std::nullopt;
  const std::vector<Hold> holds = why_not_restart(state, name);
  const auto last = std::ranges::find(holds, Rule::LastNode, &Hold::rule);
  return last == holds.end() ? std::nullopt : std::optional(*last);
}

/// Programs and requests alone hold up no repair.
bool may_run_beside(const PlaybookSpec& playbook) {
  return std::ranges::none_of(playbook.steps, [](const StepSpec& step) {
    const Meaning& means = step.declared.means;
    return means.lowers || moves_traffic(means.does) || starts_node(step) || !step.node.empty();
  });
}

void fire(Applying& ap, const std::string& name, const PlaybookSpec& playbook,
          const Firing& firing) {
  NodeState& node = ap.state.nodes.at(name);
  TriggerState& known = node.triggers.at(playbook.name);
  const std::string fired = "fired at " + to_string(firing.at) + " (" + firing.reason + ")";
  auto hold = limit_hold(ap.state, name, playbook);
  if (!hold) hold = turn_hold(ap.state, name, playbook);
  if (!hold) hold = last_node_hold(ap.state, name, playbook);
  if (hold) {
    const bool skips = known.due && hold->rule != Rule::Concurrency;
    known.outcome =
        fired + (skips ? ", and was skipped: " : ", and was held back: ") + hold->reason;
    known.due = known.due && !skips;
    node.waits = node.waits || !skips;
    if (!skips) node.weigh_at = std::min(node.weigh_at, hold->until);
    return;
  }
  known.handled = firing.at;
  known.due = false;
  known.run = RunId{ap.state.next_run};
  known.outcome = fired + ": run " + std::to_string(known.run.value);
  RunOrder order{.playbook = as_trusted(ap.state, playbook, name),
                 .node = name,
                 .reason = firing.reason,
                 .beside = may_run_beside(playbook),
                 .values = firing.values};
  order.mode = only_observes(ap.state, node.service) ? Mode::Observe : order.playbook.mode;
  order.values["node.reason"] = firing.reason;
  // No incident would tell of its failure.
  if (playbook.on_failure.notify.empty())
    order.playbook.on_failure.notify = ap.state.spec.route.receiver;
  start_run(ap, std::move(order));
}

}  // namespace
}  // namespace triggers

void consider_triggers(Applying& ap, const std::string& name) {
  if (ap.state.level < kGateTriggers) return;
  std::set<std::string> present;
  for (const PlaybookSpec& playbook : ap.state.spec.playbooks) {
    NodeState& node = ap.state.nodes.at(name);
    if (!is_event(playbook.trigger.verdict) || !is_for_service(playbook, node.service)) continue;
    present.insert(playbook.name);
    if (const auto firing = triggers::pending(ap.state, node, playbook))
      triggers::fire(ap, name, playbook, *firing);
  }
  std::erase_if(ap.state.nodes.at(name).triggers,
                [&](const auto& one) { return !present.contains(one.first); });
}

}  // namespace fettle::core
