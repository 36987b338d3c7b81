#include "core/repair/node_version.h"

#include <algorithm>

#include "core/health/liveness.h"
#include "core/health/serving.h"
#include "core/health/standing.h"
#include "core/health/verdicts.h"
#include "core/repair/parts.h"
#include "core/repair/restarts.h"
#include "core/state/planned_facts.h"

namespace fettle::core {
namespace {

/// Somebody works on the node, or keeps it out: how it stands now is of no version.
bool is_worked_on(const State& state, const std::string& node) {
  return kept_out_by_person(state.nodes.at(node)) || planned_run_at(state, node) != nullptr;
}

}  // namespace

bool has_unwanted_version(const State& state, const std::string& node) {
  const std::string& service = state.nodes.at(node).service;
  const Rollout* rollout = open_rollout(state, service);
  return rollout != nullptr && rollout->state == RolloutState::GoingBack &&
         has_it(*rollout, node) && serving_of(state, service).serving > 0;
}

std::optional<Hold> unseen_version_hold(const State& state, const std::string& name) {
  const NodeState& node = state.nodes.at(name);
  const Rollout* rollout = open_rollout(state, node.service);
  const ServiceSpec* service = find_service(state.spec, node.service);
  if (rollout == nullptr || service == nullptr || node.wanted_back) return std::nullopt;
  const auto changed = std::ranges::find(rollout->fresh, name, &ChangedNode::name);
  const bool seen = changed == rollout->fresh.end() || changed->whole;
  if (seen || needs_every_node(state, *service)) return std::nullopt;
  return Hold{Rule::Person, "nobody has seen yet how it does with the version of the rollout " +
                                rollout->spec.name + ": fettle rollout resume or abort"};
}

bool may_be_of_version(const State& state, const std::string& name) {
  const NodeState& node = state.nodes.at(name);
  if (!is_bad(node.verdict) || node.busy) return false;
  const Rollout* rollout = open_rollout(state, node.service);
  const NodeSpec* spec = spec_of(state, name);
  if (rollout == nullptr || spec == nullptr || !has_it(*rollout, name)) return false;
  const bool elsewhere = node.cause_of.fault_class == FaultClass::Hardware ||
                         node.cause == Outcome::Full || node.cause == Outcome::Asleep;
  if (elsewhere || rollout->from_copy || is_starting(state, node)) return false;
  const bool lives = std::ranges::all_of(parts_of(*spec), [&](const PartSpec& part) {
    return part.host.empty() || is_live(state, part.host);
  });
  if (!lives || is_worked_on(state, name)) return false;
  bool beside = false;  // nodes with the old version serve
  for (const auto& [other, known] : state.nodes) {
    if (known.service != node.service || has_it(*rollout, other)) continue;
    if (is_worked_on(state, other)) continue;
    if (is_bad(known.verdict) && rollout->switched) continue;  // it stands by
    if (is_bad(known.verdict)) return false;
    const bool serves = known.admin == Admin::InService || rollout->switched;  // or it could
    beside = beside || (known.verdict == Verdict::Healthy && serves);
  }
  return beside;
}

}  // namespace fettle::core
