#include "core/state/planned_facts.h"

#include <algorithm>

namespace fettle::core {

bool has_it(const Rollout& rollout, const std::string& node) {
  return std::ranges::find(rollout.fresh, node, &ChangedNode::name) != rollout.fresh.end();
}

const Rollout* open_rollout(const State& state, const std::string& service) {
  const auto found = state.rollouts.find(service);
  const bool open = found != state.rollouts.end() && !is_over(found->second.state);
  return open ? &found->second : nullptr;
}

bool is_of_rollout(const State& state, const Run& run) {
  const Rollout* rollout = open_rollout(state, run.service);
  return rollout != nullptr && std::ranges::find(rollout->runs, run.id) != rollout->runs.end();
}

bool have_same_version(const State& state, const std::string& a, const std::string& b) {
  return state.nodes.at(a).version == state.nodes.at(b).version;
}

bool is_on_trial(const State& state, const std::string& name) {
  const Rollout* rollout = open_rollout(state, state.nodes.at(name).service);
  return rollout != nullptr && has_it(*rollout, name);
}

const Rollout* kept_out_by_rollout(const State& state, const std::string& name) {
  const NodeState& node = state.nodes.at(name);
  const auto newest = state.rollouts.find(node.service);
  if (newest == state.rollouts.end() || !kept_out_by_person(node)) return nullptr;
  const auto& fresh = newest->second.fresh;
  const auto changed = std::ranges::find(fresh, name, &ChangedNode::name);
  return changed != fresh.end() && changed->out ? &newest->second : nullptr;
}

std::vector<std::string> changed_nodes(const Rollout& rollout) {
  std::vector<std::string> names;
  for (const ChangedNode& node : rollout.fresh) names.push_back(node.name);
  return names;
}

void is_peoples(State& state, const std::string& node) {
  for (auto& [service, rollout] : state.rollouts) {
    const auto changed = std::ranges::find(rollout.fresh, node, &ChangedNode::name);
    if (changed != rollout.fresh.end()) changed->out = false;
  }
}

const Drill* open_drill(const State& state) {
  for (const auto& [name, book] : state.drills) {
    if (!book.of.empty() && !is_over(book.of.back().state)) return &book.of.back();
  }
  return nullptr;
}

bool is_drilled(const State& state, const std::string& node) {
  const Drill* drill = open_drill(state);
  return drill != nullptr && drill->node == node;
}

}  // namespace fettle::core
