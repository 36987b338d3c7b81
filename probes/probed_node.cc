#include "probes/probed_node.h"

#include <algorithm>

namespace fettle::probes {

core::NodeSituation ProbedNode::situation(const std::set<std::string>& loaded) const {
  core::NodeSituation node{.now = io::Loop::now(),
                           .hints = hints(),
                           .users = users(),
                           .observers = record_->observers,
                           .canary_in_doubt = record_->canary_in_doubt,
                           .sleeps = record_->sleeps,
                           .may_sleep = record_->can_sleep && !record_->program};
  const std::optional<std::uint64_t> next = node.users.activity.next_model;
  const auto is_next = [&](const std::string& model) {
    return core::names_model(next.value_or(0), model);
  };
  node.changes_model = record_->changes_models && next && std::ranges::none_of(loaded, is_next);
  return node;
}

/// Another observer's canaries, or another host's gateway, would look like such clients.
bool ProbedNode::shows_bypass(const core::EngineCounters& counters) const {
  const core::UserActivity gateway = users_of(name_).activity;
  if (!gateway.is_checked || record_->observers > 1) return false;
  const core::Time own = policy().own_work_until();
  const bool canary_left = record_->canary_in_doubt && !record_->canary_runs;
  return record_->bypass.read(counters, std::max(own, gateway.used_at),
                              canary_left || gateway.used_at > record_->bypass.read_at(),
                              io::Loop::now());
}

}  // namespace fettle::probes
