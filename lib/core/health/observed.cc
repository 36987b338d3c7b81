#include "core/health/observed.h"

#include <algorithm>

#include "base/check.h"

namespace fettle::core {

void note_observed(State& state, const Run& run) {
  Observed& seen = state.observed[run.playbook];
  if (seen.times == 0) seen.since = state.wall;
  ++seen.times;
  seen.sick[run.node] = state.now;
}

void settle_observed(State& state, const std::string& node) {
  for (auto& [playbook, seen] : state.observed) {
    const auto sick = seen.sick.find(node);
    if (sick == seen.sick.end()) continue;
    const Time late = sick->second + kWellAnyway;
    if (state.now <= late || FETTLE_MUTANT(core_well_at_last_is_in_vain)) ++seen.in_vain;
    seen.sick.erase(sick);
  }
}

void forget_observed(State& state) {
  std::erase_if(state.observed, [&](const auto& entry) {
    const auto& playbooks = state.spec.playbooks;
    const auto playbook = std::ranges::find(playbooks, entry.first, &PlaybookSpec::name);
    return playbook == playbooks.end() || playbook->mode != Mode::Observe;
  });
  for (auto& [playbook, seen] : state.observed) {
    std::erase_if(seen.sick, [&](const auto& sick) { return !state.nodes.contains(sick.first); });
  }
}

}  // namespace fettle::core
