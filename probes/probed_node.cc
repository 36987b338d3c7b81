#include "probes/probed_node.h"

#include <algorithm>

namespace fettle::probes {

const core::WorkRecord& ProbedNode::work() const { return context_.records->of(service_, name_); }

std::string ProbedNode::failing_model(const std::vector<std::string>& models) const {
  const std::optional<std::uint64_t> hash =
      work().failing_model(io::Loop::now(), hints().in_outage);
  const auto found = std::ranges::find_if(
      models, [&](const std::string& model) { return hash && core::names_model(*hash, model); });
  return found == models.end() ? "" : *found;
}

core::NodeSituation ProbedNode::situation(const std::set<std::string>& loaded) const {
  core::NodeSituation node{.now = io::Loop::now(),
                           .hints = hints(),
                           .users = users(),
                           .observers = record_->observers,
                           .canary_in_doubt = record_->canary_in_doubt,
                           .sleeps = record_->sleeps,
                           .may_sleep = record_->can_sleep && !record_->program,
                           .is_untimed = work().counters.steps.needs_canary()};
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
  const core::CounterRecord& before = work().counters;
  return record_->bypass.read(counters, before, std::max(own, gateway.used_at),
                              canary_left || gateway.used_at > before.read_at(), io::Loop::now());
}

}  // namespace fettle::probes
