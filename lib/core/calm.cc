#include "core/calm.h"

#include <algorithm>

#include "base/check.h"
#include "core/attempts.h"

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

/// Nothing of the node itself asks for a decision, whatever happens to others.
bool has_all(const NodeState& node) {
  return !node.waits && node.role == NodeRole::Active && node.stands_for.empty() && !node.work &&
         !node.isolation_in_doubt && !node.restoration_in_doubt && node.undone == 0 &&
         node.pending_hosts.empty() && node.shares.empty();
}

/// A run at the node waits for others, for a person, or for time to pass; an act that is under way
/// ends with news.
bool has_waiting_run(const State& state, const std::set<RunId>& ids) {
  return std::ranges::any_of(runs_of(state, ids),
                             [](const Run& run) { return attempt_is_closed(run); });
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
  auto busy = state.open_at.begin();  // both are in the order of the names
  for (const auto& [name, node] : state.nodes) {
    if (node.service != service.name) continue;
    while (busy != state.open_at.end() && busy->first < name) ++busy;
    const bool is_busy = busy != state.open_at.end() && busy->first == name;
    const bool waits = !has_all(node) || (is_busy && has_waiting_run(state, busy->second));
    if (all || waits) found.push_back(name);
  }
  return found;
}

std::vector<std::string> in_order(const State& state, const std::set<std::string>& nodes) {
  std::vector<std::string> order(nodes.begin(), nodes.end());
  std::ranges::sort(order, {}, [&](const std::string& name) { return state.nodes.at(name).place; });
  return order;
}

}  // namespace fettle::core
