#include "core/planned/new_version.h"

#include <algorithm>

#include "base/check.h"
#include "core/health/liveness.h"
#include "core/health/serving.h"
#include "core/health/standing.h"
#include "core/health/verdicts.h"
#include "core/repair/parts.h"
#include "core/repair/restarts.h"

namespace fettle::core {
namespace {

bool has_it(const Rollout& rollout, const std::string& node) {
  return std::ranges::find(rollout.fresh, node, &ChangedNode::name) != rollout.fresh.end();
}

/// Somebody works on the node, or keeps it out: how it stands now is of no version.
bool is_worked_on(const State& state, const std::string& node) {
  return kept_out_by_person(state.nodes.at(node)) || planned_run_at(state, node) != nullptr;
}

/// What every living director says of the new version, together.
Compared seen_at_directors(const State& state, const Rollout& rollout) {
  Compared all = Compared::Quiet;
  for (const auto& [host, views] : state.directors) {
    const auto view = views.find(rollout.spec.service);
    if (view == views.end() || !is_live(state, host)) continue;
    const bool of_before = view->second.seen.value < rollout.number;
    Compared said = view->second.compared;
    if (!view->second.problem.empty() || (of_before && said != Compared::Quiet)) {
      said = Compared::Unknown;
    }
    all = std::max(all, said);
  }
  return all;
}

std::string_view in_what(Compared worse) {
  if (worse == Compared::Fails) return "more requests fail than with the old version";
  if (worse == Compared::Refuses) return "it refuses more requests than the old version";
  if (worse == Compared::Slower) return "its answers take longer than those of the old version";
  return "its answers are far shorter than those of the old version";
}

}  // namespace

const Rollout* open_rollout(const State& state, const std::string& service) {
  const auto found = state.rollouts.find(service);
  const bool open = found != state.rollouts.end() && !is_over(found->second.state);
  return open ? &found->second : nullptr;
}

bool have_same_version(const State& state, const std::string& a, const std::string& b) {
  return state.nodes.at(a).version == state.nodes.at(b).version;
}

bool has_unwanted_version(const State& state, const std::string& node) {
  const std::string& service = state.nodes.at(node).service;
  const Rollout* rollout = open_rollout(state, service);
  return rollout != nullptr && rollout->state == RolloutState::GoingBack &&
         has_it(*rollout, node) && serving_of(state, service).serving > 0;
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

std::vector<std::string> changed_nodes(const Rollout& rollout) {
  std::vector<std::string> names;
  for (const ChangedNode& node : rollout.fresh) names.push_back(node.name);
  return names;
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

namespace {

/// Since when no director sends anything to the nodes that took the others' places, though they are
/// healthy: its own checks see it otherwise. kNever: one does.
Time unsent_since(const State& state, const Rollout& rollout) {
  Time last;
  for (const ChangedNode& changed : rollout.fresh) {
    const auto node = state.nodes.find(changed.name);
    if (node == state.nodes.end() || node->second.role != NodeRole::Active) continue;
    if (node->second.unsent_since.ns == 0) return kNever;
    last = std::max(last, node->second.unsent_since);
  }
  return rollout.switched && last.ns != 0 ? last : kNever;
}

}  // namespace

Time blamed_at(const State& state, const Rollout& rollout) {
  const Time unsent = unsent_since(state, rollout);
  Time first = unsent == kNever ? kNever : unsent + kBlamedAfter;
  for (const ChangedNode& changed : rollout.fresh) {
    const auto node = state.nodes.find(changed.name);
    if (node == state.nodes.end() || !may_be_of_version(state, changed.name)) continue;
    first = std::min(first, std::max(node->second.verdict_at + kBlamedAfter, changed.spared));
  }
  return first;
}

std::string why_worse(const State& state, const Rollout& rollout) {
  if (FETTLE_MUTANT(core_worse_version_stays)) return "";
  for (const ChangedNode& changed : rollout.fresh) {
    const auto node = state.nodes.find(changed.name);
    if (node == state.nodes.end() || !may_be_of_version(state, changed.name)) continue;
    if (std::max(node->second.verdict_at + kBlamedAfter, changed.spared) > state.now) continue;
    return changed.name + " is " + std::string(to_string(node->second.verdict)) +
           " with it: " + node->second.reason;
  }
  const Time unsent = unsent_since(state, rollout);
  if (unsent != kNever && unsent + kBlamedAfter <= state.now) {
    return "no director sends requests to its nodes: what it checks fails with it";
  }
  const Compared seen = seen_at_directors(state, rollout);
  return rollout.fresh.empty() || !is_worse(seen) ? "" : std::string(in_what(seen));
}

bool is_as_good(const State& state, const Rollout& rollout) {
  return seen_at_directors(state, rollout) == Compared::Alike;
}

}  // namespace fettle::core
