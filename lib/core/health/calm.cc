#include "core/health/calm.h"

#include <algorithm>
#include <string_view>

#include "base/check.h"

namespace fettle::core {
namespace {

/// By their shares a rollout may want something of any node.
bool is_moved_by_rollout(const State& state, const std::string& service) {
  const auto newest = state.rollouts.find(service);
  if (newest == state.rollouts.end()) return false;
  const Rollout& rollout = newest->second;
  const bool open = !is_over(rollout.state) || rollout.state == RolloutState::Failed;
  return open && rollout.spec.strategy == Strategy::Weighted;
}

/// The nodes at which a run waits for others, for a person, or for time to pass, by name. An act
/// that is under way ends with news.
std::vector<std::string_view> with_waiting_run(const State& state) {
  std::vector<std::string_view> names;
  for (const RunRow& row : state.runs.rows()) {
    if (!row.open || row.acts_until) continue;
    const Run& run = row.value();
    names.emplace_back(run.node);
    for (const StepProgress& step : run.steps) {
      if (step.node != run.node) names.emplace_back(step.node);
    }
  }
  std::ranges::sort(names);
  return names;
}

}  // namespace

std::set<std::string> told_of(const State& state, const ServiceSpec& service, const News& news) {
  std::set<std::string> told;
  if (news.services.contains(service.name)) {
    for (const NodeSpec& node : service.nodes) told.insert(node.name);
    return told;
  }
  for (const std::string& name : news.nodes) {
    const auto node = state.nodes.find(name);
    if (node != state.nodes.end() && node->second.service == service.name) told.insert(name);
  }
  return told;
}

std::vector<std::string> waiting_nodes(const State& state, const ServiceSpec& service) {
  std::vector<std::string> found;
  const bool all = is_moved_by_rollout(state, service.name);
  const std::vector<std::string_view> awaited = with_waiting_run(state);
  auto next = awaited.begin();  // both are in the order of the names
  for (const NodeRow& node : state.nodes.rows()) {
    while (next != awaited.end() && *next < node.key) ++next;
    const bool waits = all || !node.calm || (next != awaited.end() && *next == node.key);
    if (waits && node.service == service.name) found.push_back(node.key);
  }
  return found;
}

std::vector<std::string> in_order(const State& state, const std::set<std::string>& nodes) {
  std::vector<std::string> order(nodes.begin(), nodes.end());
  std::ranges::sort(order, {}, [&](const std::string& name) { return state.nodes.at(name).place; });
  return order;
}

}  // namespace fettle::core
