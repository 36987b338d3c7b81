#include "core/planned/strategies.h"

#include <algorithm>
#include <set>

#include "base/text.h"
#include "core/health/standing.h"
#include "core/repair/shares.h"
#include "core/repair/standby.h"
#include "core/state/planned_facts.h"

namespace fettle::core {
namespace {

bool stands_by(const State& state, const std::string& node) {
  return state.nodes.at(node).role == NodeRole::Standby;
}

void give_roles(Applying& ap, const Rollout& rollout, const std::vector<std::string>& active) {
  const ServiceSpec* service = ap.service(rollout.spec.service);
  for (const NodeSpec& spec : service->nodes) {
    if (spec.role == NodeRole::Leaving) continue;
    NodeState& node = ap.state.nodes.at(spec.name);
    const bool serves = std::ranges::find(active, spec.name) != active.end();
    node.role = serves ? NodeRole::Active : NodeRole::Standby;
    node.stands_for.clear();
  }
  ap.touched.insert(service->name);
  ap.happened({.kind = "rollout.switched",
               .service = service->name,
               .value = rollout.spec.name,
               .reason = "from here on serve: " + joined(active)});
}

/// Its own nodes with the new version that nobody keeps out; those that serve already come first.
std::vector<std::string> ready_nodes(const State& state, const Rollout& rollout) {
  std::vector<std::string> ready = changed_nodes(rollout);
  std::erase_if(ready, [&](const std::string& name) {
    const NodeState& node = state.nodes.at(name);
    return node.service != rollout.spec.service || kept_out_by_person(node);
  });
  std::ranges::stable_partition(ready,
                                [&](const std::string& name) { return !stands_by(state, name); });
  return ready;
}

/// All at once: as many nodes with the new version serve as served before, and the others stand by.
void change_places(Applying& ap, Rollout& rollout) {
  rollout.places = active_nodes(ap.state, rollout.spec.service);
  std::vector<std::string> next = ready_nodes(ap.state, rollout);
  next.resize(std::min(next.size(), rollout.places.size()));
  rollout.switched = true;
  give_roles(ap, rollout, next);
}

/// Nobody with the new version answers users.
bool serves_nobody(const State& state, const Rollout& rollout) {
  return std::ranges::none_of(rollout.fresh, [&](const ChangedNode& changed) {
    const NodeState& node = state.nodes.at(changed.name);
    return node.admin == Admin::InService && node.unsent_since.ns == 0 && !is_bad(node.verdict);
  });
}

/// Those that served before are well but for a few, without which the service may be: the others
/// can leave at once. If these serve nobody, one is better than none.
bool can_change_back(const State& state, const Rollout& rollout) {
  const ServiceSpec* service = find_service(state.spec, rollout.spec.service);
  const auto able = std::ranges::count_if(rollout.places, [&](const std::string& name) {
    const auto node = state.nodes.find(name);
    return node != state.nodes.end() && node->second.verdict == Verdict::Healthy &&
           !kept_out_by_person(node->second);
  });
  if (able == 0 || serves_nobody(state, rollout)) return able > 0;
  const std::int64_t missing = std::ssize(rollout.places) - able;
  return missing <= std::int64_t{service->max_isolated} &&
         able >= std::int64_t{service->min_healthy};
}

}  // namespace

std::vector<std::string> old_nodes(const State& state, const Rollout& rollout) {
  std::vector<std::string> nodes;
  const ServiceSpec* service = find_service(state.spec, rollout.spec.service);
  if (service == nullptr) return nodes;
  std::set<std::string> whole;
  for (const ChangedNode& node : rollout.fresh) {
    if (node.whole) whole.insert(node.name);
  }
  for (const NodeSpec& node : service->nodes) {
    if (node.role != NodeRole::Leaving && !whole.contains(node.name)) nodes.push_back(node.name);
  }
  // A standby comes last: it shows nothing of how users fare.
  std::ranges::stable_partition(nodes,
                                [&](const std::string& name) { return !stands_by(state, name); });
  return nodes;
}

std::vector<std::string> next_nodes(const State& state, const Rollout& rollout) {
  std::vector<std::string> nodes = old_nodes(state, rollout);
  if (rollout.spec.strategy == Strategy::BlueGreen) {
    std::erase_if(nodes, [&](const std::string& name) {
      return rollout.switched || !stands_by(state, name);
    });
  }
  const std::uint32_t share = share_at(rollout.spec, rollout.stage);
  if (rollout.spec.strategy == Strategy::Weighted && share < kWholeShare) {
    std::erase_if(nodes, [&](const std::string& name) {
      return stands_by(state, name) || kept_out_by_person(state.nodes.at(name));
    });
    const auto have = std::size_t(std::ranges::count_if(rollout.fresh, [&](const ChangedNode& one) {
      return one.whole && !stands_by(state, one.name);
    }));
    const std::size_t needed = needed_for(share, actives_of(state, rollout).all);
    nodes.resize(std::min(nodes.size(), needed - std::min(needed, have)));
  }
  return nodes;
}

std::size_t at_once(const State& state, const Rollout& rollout, std::size_t groups) {
  const ServiceSpec* service = find_service(state.spec, rollout.spec.service);
  const std::size_t wanted = at_a_time(rollout.spec.share, service->nodes.size()).value_or(1);
  const std::size_t least = std::min<std::size_t>(groups, 1);
  // Standbys are out of traffic as it is.
  if (rollout.spec.strategy == Strategy::BlueGreen) return std::clamp(wanted, least, groups);
  // One node stays as it is until the new version has served.
  const std::size_t most = rollout.fresh.empty() && groups > 1 ? groups - 1 : groups;
  return std::clamp<std::size_t>(std::min<std::size_t>(wanted, service->max_isolated), least, most);
}

bool is_shown(const Rollout& rollout) {
  return rollout.spec.strategy != Strategy::BlueGreen || rollout.switched;
}

bool is_last_step(const Rollout& rollout) {
  if (rollout.spec.strategy == Strategy::BlueGreen) return rollout.switched;
  return rollout.spec.strategy != Strategy::Weighted ||
         share_at(rollout.spec, rollout.stage) >= kWholeShare;
}

std::string why_no_step(const State& state, const Rollout& rollout) {
  if (rollout.spec.strategy != Strategy::BlueGreen || rollout.switched) return "";
  const std::vector<std::string> ready = ready_nodes(state, rollout);
  for (const std::string& name : ready) {
    if (!stands_by(state, name) || is_warm(state, name)) continue;
    return "waits until " + name + " has passed its canary";
  }
  const std::size_t serving = active_nodes(state, rollout.spec.service).size();
  if (ready.size() >= serving && !ready.empty()) return "";
  return "waits for more standbys with the new version: " + std::to_string(ready.size()) +
         " cannot do the work of " + std::to_string(serving);
}

void take_step(Applying& ap, Rollout& rollout) {
  if (rollout.spec.strategy == Strategy::BlueGreen) return change_places(ap, rollout);
  ++rollout.stage;
  ap.touched.insert(rollout.spec.service);
}

bool old_ones_serve(Applying& ap, Rollout& rollout) {
  if (rollout.spec.strategy != Strategy::BlueGreen) return true;
  if (rollout.switched && !can_change_back(ap.state, rollout)) return true;
  if (rollout.switched) {
    rollout.switched = false;
    give_roles(ap, rollout, rollout.places);
  }
  return std::ranges::none_of(rollout.fresh, [&](const ChangedNode& changed) {
    return ap.state.nodes.at(changed.name).admin == Admin::InService &&
           stands_by(ap.state, changed.name);
  });
}

bool has_changed_places(const State& state, const std::string& service) {
  const auto newest = state.rollouts.find(service);
  return newest != state.rollouts.end() && (newest->second.switched || newest->second.moved);
}

}  // namespace fettle::core
