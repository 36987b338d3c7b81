#include "directors/gateway/repair_outlook.h"

#include <algorithm>
#include <utility>

namespace fettle::directors {

/// Earlier restarts would be a poor estimate: one with cold caches takes many times as long.
void RepairOutlook::watch(const core::GatewayWatch& watch, core::Duration start_period,
                          core::Time now) {
  // The profile `generic` also fits servers that load no model.
  const bool is_known = start_period > core::Duration{0} && watch.engine != "generic";
  start_takes_ = is_known ? std::optional(start_period) : std::nullopt;
  const auto before = std::exchange(down_since_, {});
  bool all_serve = !watch.nodes.empty();
  for (const auto& [name, node] : watch.nodes) {
    if (node.may_return) down_since_[name] = before.contains(name) ? before.at(name) : now;
    all_serve = all_serve && node.healthy && !node.out;
  }
  if (all_serve && now - impaired_since_.value_or(now) >= kSettlesWithin) {
    settled_at_ = now + kSettlesWithin;
  }
  impaired_since_ = all_serve ? std::nullopt : std::optional(impaired_since_.value_or(now));
}

bool RepairOutlook::may_return(const gateway::ServiceConfig& config, core::Time now) const {
  const core::Duration expected =
      start_takes_ ? std::min(*start_takes_ * 3 / 2, kReturnsWithin) : kReturnsWithin;
  const core::Duration limit = config.wait_is_fixed ? config.wait : std::max(config.wait, expected);
  return std::ranges::any_of(down_since_,
                             [&](const auto& one) { return now - one.second < limit; });
}

/// A drain, a back-off or a second try can make a repair outlast a start.
std::optional<core::Duration> RepairOutlook::takes(core::Time now) const {
  if (now < settled_at_) return std::nullopt;
  if (!impaired_since_) return core::Duration{0};
  return start_takes_ && now - *impaired_since_ < *start_takes_ ? start_takes_ : std::nullopt;
}

}  // namespace fettle::directors
