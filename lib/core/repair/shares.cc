#include "core/repair/shares.h"

#include <algorithm>
#include <set>

#include "core/state/planned_facts.h"

namespace fettle::core {
namespace {

/// `fresh` of `nodes` servers together get that share of the requests if each gets so much of what
/// it usually gets.
std::uint32_t each_of(std::uint32_t share, std::size_t fresh, std::size_t nodes) {
  if (share >= kWholeShare || fresh == 0 || fresh >= nodes) return kWholeShare;
  const std::size_t each =
      std::size_t{kWholeShare} * share * (nodes - fresh) / (fresh * (kWholeShare - share));
  return std::uint32_t(std::clamp<std::size_t>(each, 1, kWholeShare));
}

/// Somebody of the service does not serve though it should: nobody else is spared then.
bool misses_somebody(const State& state, const Rollout& rollout) {
  return std::ranges::any_of(active_nodes(state, rollout.spec.service), [&](const auto& name) {
    const NodeState& node = state.nodes.at(name);
    return node.admin != Admin::InService || node.verdict == Verdict::Down;
  });
}

}  // namespace

std::uint32_t share_at(const RolloutSpec& rollout, std::size_t step) {
  const std::vector<std::uint32_t> shares = shares_of(rollout);
  return shares.empty() ? kWholeShare : shares[std::min(step, shares.size() - 1)];
}

std::size_t needed_for(std::uint32_t share, std::size_t nodes) {
  return (nodes * share + kWholeShare - 1) / kWholeShare;
}

std::vector<std::string> active_nodes(const State& state, const std::string& service) {
  std::vector<std::string> active;
  for (const NodeSpec& spec : find_service(state.spec, service)->nodes) {
    if (is_active(spec, state.nodes.at(spec.name))) active.push_back(spec.name);
  }
  return active;
}

Actives actives_of(const State& state, const Rollout& rollout) {
  const std::vector<std::string> active = active_nodes(state, rollout.spec.service);
  const std::vector<std::string> changed = changed_nodes(rollout);
  const std::set<std::string_view> has(changed.begin(), changed.end());
  const auto fresh =
      std::ranges::count_if(active, [&](const auto& name) { return has.contains(name); });
  return {.all = active.size(), .fresh = std::size_t(fresh)};
}

std::uint32_t wanted_share(const State& state, const std::string& name) {
  const auto found = state.rollouts.find(state.nodes.at(name).service);
  const Rollout* rollout = found == state.rollouts.end() ? nullptr : &found->second;
  if (rollout == nullptr || rollout->spec.strategy != Strategy::Weighted) return kWholeShare;
  if (is_over(rollout->state) && rollout->state != RolloutState::Failed) return kWholeShare;
  const NodeSpec* spec = spec_of(state, name);
  const std::vector<std::string> changed = changed_nodes(*rollout);
  const bool fresh = std::ranges::find(changed, name) != changed.end();
  if (!fresh || spec == nullptr || spec->role == NodeRole::Leaving) return kWholeShare;
  const bool unwanted = rollout->aborted && rollout->spec.change.step.compensate.action.empty();
  const bool worse = rollout->state != RolloutState::Changing &&
                     rollout->state != RolloutState::Watching && !unwanted;
  if (!worse && misses_somebody(state, *rollout)) return kWholeShare;
  const std::uint32_t share = share_at(rollout->spec, rollout->stage);
  const Actives actives = actives_of(state, *rollout);
  // Others may be on their way to it: they all get the same.
  return each_of(share, std::max(actives.fresh, needed_for(share, actives.all)), actives.all);
}

std::uint32_t smallest_share(const RolloutSpec& rollout, std::size_t nodes) {
  std::uint32_t smallest = kWholeShare;
  for (const std::uint32_t share : shares_of(rollout)) {
    smallest = std::min(smallest, each_of(share, needed_for(share, nodes), nodes));
  }
  return smallest;
}

}  // namespace fettle::core
