#include "core/repair/observe_mode.h"

#include <algorithm>
#include <array>
#include <set>
#include <utility>

#include "core/health/observed.h"
#include "core/repair/matching.h"
#include "core/repair/own_playbooks.h"
#include "core/repair/runs.h"
#include "core/repair/standby.h"

namespace fettle::core {
namespace {

/// It may have stopped something that only its later steps start again.
bool has_changed_a_node(const Run& run) {
  return std::ranges::any_of(run.steps, [](const StepProgress& step) {
    return step.attempt > 0 && (step.means.destructive || step.means.lowers);
  });
}

}  // namespace

std::optional<Intent> as_observed(const State& state, const std::string& name,
                                  std::optional<Intent> intent) {
  if (!intent || !only_observes(state, state.nodes.at(name).service)) return intent;
  const Origin origin = intent->playbook.origin;
  const bool returns = origin == Origin::Reflex && !isolates(intent->playbook);
  const auto place = returns ? place_for(state, name) : std::nullopt;
  if (origin == Origin::Reassertion || (returns && !place)) return intent;
  if (is_planned_stop(state.nodes.at(place.value_or(name)))) return std::nullopt;  // no record
  intent->observed = true;
  const auto incident = state.nodes.at(place.value_or(name)).incident;
  if (incident && state.incidents.at(*incident).observed.contains(intent->playbook.name)) {
    intent->holds.clear();
  } else {
    intent->record_for = incident;
  }
  return intent;
}

std::vector<std::string> would_have_been(const Incident& incident) {
  const std::array<std::pair<std::string, const char*>, 4> built_in{
      {{kWouldDivert, "diverted"},
       {own_name(Origin::Reflex, Does::PutBack), "replaced by a standby"},
       {own_name(Origin::Reflex, Does::TakeOut), "isolated"},
       {own_name(Origin::Repair, Does::Restart), "restarted"}}};
  std::set<std::string> playbooks = incident.observed;
  std::vector<std::string> words;
  for (const auto& [name, word] : built_in) {
    if (playbooks.erase(name) > 0) words.emplace_back(word);
  }
  for (const std::string& name : playbooks) words.push_back("handled by the playbook " + name);
  return words;
}

bool would_be_isolated(const State& state, const std::string& name) {
  const NodeState& node = state.nodes.at(name);
  if (!node.incident || !is_unfit(node)) return false;
  return only_observes(state, node.service) &&
         state.incidents.at(*node.incident)
             .observed.contains(own_name(Origin::Reflex, Does::TakeOut));
}

std::vector<std::string> begin_to_observe(const State& state, const Spec& next) {
  std::vector<std::string> names;
  for (const ServiceSpec& service : next.services) {
    if (service.observes && !only_observes(state, service.name)) names.push_back(service.name);
  }
  return names;
}

void cancel_own_runs(Applying& ap, const std::string& service) {
  for (const RunId id : std::set<RunId>(ap.state.open)) {
    const Run& run = ap.state.runs.at(id);
    const bool ordered = run.deliberate || run.origin == Origin::Order;
    const bool returns = is_builtin(run.origin) && run.steps.front().means.does == Does::PutBack;
    if (run.service != service || ordered || returns || has_changed_a_node(run)) continue;
    cancel_run(ap, id, service + " is in observe mode now");
  }
}

}  // namespace fettle::core
