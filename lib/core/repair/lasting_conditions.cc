#include "core/repair/lasting_conditions.h"

#include <algorithm>
#include <set>
#include <utility>

#include "core/health/history.h"
#include "core/health/troubles.h"
#include "core/model/expression.h"
#include "core/model/playbook_traits.h"
#include "core/repair/firings.h"
#include "core/repair/matching.h"
#include "core/repair/trigger_ladder.h"
#include "core/state/run_facts.h"

namespace fettle::core {
namespace lasting_conditions {
namespace {

Concern concern_of(const std::string& name, const std::string& playbook) {
  return {.trouble = Trouble::GivenUp, .node = name, .thing = playbook + "/when"};
}

std::set<std::string> readings_of(const PlaybookSpec& playbook) {
  std::set<std::string> names;
  if (const auto condition = Expression::read(playbook.trigger.when)) condition->names(names);
  return names;
}

/// It is meant to end its condition. No repair changes what users send, and a playbook that only
/// starts a node, moves traffic or notifies reacts to a state that may last.
bool is_repair(const PlaybookSpec& playbook) {
  const auto is_of_users = [](const std::string& name) { return name.starts_with("requests."); };
  if (playbook.intended_stop || std::ranges::all_of(readings_of(playbook), is_of_users))
    return false;
  if (std::ranges::any_of(playbook.steps, stops_node)) return true;
  return !is_passive(playbook) && std::ranges::none_of(playbook.steps, [](const StepSpec& step) {
    const Does does = step.declared.means.does;
    return does == Does::Tell || moves_traffic(does) || starts_node(step);
  });
}

/// After so long, the condition has had its time, and each of its probes has run again.
Duration settling_time(const ServiceSpec& service, const PlaybookSpec& playbook) {
  Duration slowest{0};
  for (const std::string& reading : readings_of(playbook)) {
    for (const ProbeSpec& probe : service.probes) {
      if (reading.starts_with(as_identifier(probe.name) + "."))
        slowest = std::max(slowest, probe.interval + probe.timeout);
    }
  }
  return kConditionEndsWithin + slowest;
}

/// If not, the node is evaluated again then.
bool has_come(const State& state, NodeState& node, Time due) {
  if (due > state.now) node.weigh_at = std::min(node.weigh_at, due);
  return due <= state.now;
}

/// A restart interrupts a condition, which has ended only if it does not fire again.
bool may_fire_again(State& state, const PlaybookSpec& playbook, const Run& run, Duration settles) {
  if (std::ranges::none_of(playbook.steps, stops_node)) return false;
  NodeState& node = state.nodes.at(run.node);
  const Time restarted = std::max(run.finished, node.start.began);
  return !is_over(run.state) ||
         !has_come(state, node, restarted + settles + playbook.trigger.lasts);
}

void warn_if_due(Applying& ap, const PlaybookSpec& playbook, const Run& run, const Firing& firing,
                 Duration settles) {
  const std::string& name = run.node;
  NodeState& node = ap.state.nodes.at(name);
  const bool serves = node.admin == Admin::InService &&
                      (node.verdict == Verdict::Healthy || node.verdict == Verdict::Degraded);
  if (!serves || run.state != RunState::Succeeded || run.mode == Mode::Observe ||
      !is_repair(playbook) || unmet(ap.state, name, playbook) != nullptr)
    return;
  const Duration lasts = playbook.trigger.lasts;
  const bool is_new = firing.at != node.triggers.at(playbook.name).handled;
  const std::int64_t back_after_ms =
      firing.at.ms - to_ms(lasts) - run.finished_at.value_or(WallTime{}).ms;
  if (is_new && back_after_ms > to_ms(settles)) return;
  const Time serves_since = std::max(run.finished, node.verdict_at);
  if (!has_come(ap.state, node, serves_since + (is_new ? settles : std::max(settles, lasts))))
    return;
  const Concern about = concern_of(name, playbook.name);
  open_trouble(ap, about,
               "The playbook " + playbook.name + " did not help at " + name + ": after run " +
                   std::to_string(run.id.value) + ", `" + playbook.trigger.when +
                   (is_new ? "` came back at once"
                           : "` still holds. It runs again only if that ends and comes back") +
                   ". To do: remove the cause. See: fettle why " + name);
  // That time counts towards the route's `warn_after`.
  ap.state.incidents.at(ap.state.troubles.at(about)).since = serves_since;
}

}  // namespace
}  // namespace lasting_conditions

void update_lasting_condition(Applying& ap, const std::string& name, const PlaybookSpec& playbook) {
  const State& state = ap.state;
  if (state.level < kGateLastingConditions) return;
  const NodeState& node = state.nodes.at(name);
  const RunId id = node.triggers.at(playbook.name).run;
  // An edited trigger has no run yet.
  if (playbook.trigger.verdict != Trigger::When || id == RunId{0})
    return forget_lasting_condition(ap, name, playbook.name);
  const Run* run = state.runs.contains(id) ? &state.runs.at(id) : nullptr;
  const auto firing = newest_firing(state, name, playbook);
  const Duration settles = lasting_conditions::settling_time(*ap.service(node.service), playbook);
  const Concern about = lasting_conditions::concern_of(name, playbook.name);
  if (!state.troubles.contains(about)) {
    if (firing && run != nullptr && !has_given_up(state, name, playbook.name))
      lasting_conditions::warn_if_due(ap, playbook, *run, *firing, settles);
    return;
  }
  if (firing ||
      (run != nullptr && lasting_conditions::may_fire_again(ap.state, playbook, *run, settles)))
    return;
  close_trouble(ap, about, "the trigger of " + playbook.name + " no longer fires at " + name);
}

void forget_lasting_condition(Applying& ap, const std::string& name, const std::string& playbook) {
  close_trouble(ap, lasting_conditions::concern_of(name, playbook),
                "the playbook " + playbook + " was changed, or no longer applies to " + name);
}

}  // namespace fettle::core
