#include "core/planned/new_version.h"

#include <algorithm>

#include "core/health/standing.h"
#include "core/health/verdicts.h"
#include "core/repair/node_version.h"

namespace fettle::core {
namespace {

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
  for (const ChangedNode& changed : rollout.fresh) {
    const auto node = state.nodes.find(changed.name);
    if (node == state.nodes.end() || !may_be_of_version(state, changed.name)) continue;
    if (std::max(node->second.verdict_at + kBlamedAfter, changed.spared) > state.now) continue;
    return changed.name + " is " + std::string(to_string(node->second.verdict)) +
           " with it: " + node->second.reason;
  }
  const Time unsent = unsent_since(state, rollout);
  if (unsent != kNever && unsent + kBlamedAfter <= state.now) {
    return "no load balancer sends requests to its nodes: what it checks fails with it";
  }
  const Compared seen = seen_at_directors(state, rollout);
  return rollout.fresh.empty() || !is_worse(seen) ? "" : std::string(in_what(seen));
}

bool is_as_good(const State& state, const Rollout& rollout) {
  return seen_at_directors(state, rollout) == Compared::Alike;
}

}  // namespace fettle::core
