#include "core/health/check_trials.h"

#include <algorithm>

#include "core/health/agreement_hints.h"
#include "core/health/votes.h"

namespace fettle::core {
namespace {

bool can_try_checks(const NodeState& node) {
  return node.verdict == Verdict::Healthy && node.canary.how == CanaryStand::How::Passes &&
         !node.work;
}

/// A node that fails keeps its place for a while, because the check may be the cause.
bool keeps_trial(const State& state, const ServiceSpec& service, const std::string& name) {
  const auto found = state.nodes.find(name);
  if (found == state.nodes.end() || found->second.service != service.name) return false;
  const NodeState& node = found->second;
  if (node.work) return false;
  if (!is_bad(node.verdict)) return node.canary.how != CanaryStand::How::Unknown;
  constexpr Duration kBlamedWithin = std::chrono::minutes(15);
  return node.cause != Outcome::Asleep && state.now - node.verdict_at < kBlamedWithin;
}

/// Only the loss of the trial's node costs a search. Until one is found, each node offers itself.
void choose_trial_node(Applying& ap, const ServiceSpec& service, const std::string& name) {
  CheckTrial& trial = ap.state.agreements.services[service.name].trial;
  if (keeps_trial(ap.state, service, trial.node)) return;
  const State& state = ap.state;
  std::string next = can_try_checks(state.nodes.at(name)) ? name : "";
  if (next.empty() && !trial.node.empty()) {
    const auto other = std::ranges::find_if(service.nodes, [&](const NodeSpec& spec) {
      return can_try_checks(state.nodes.at(spec.name));
    });
    if (other != service.nodes.end()) next = other->name;
  }
  if (next == trial.node) return;
  trial = {.node = next};
  ap.watches_changed = true;
}

void time_trial(Applying& ap, ServiceAgreement& all) {
  const State& state = ap.state;
  CheckTrial& trial = all.trial;
  const NodeState& node = state.nodes.at(trial.node);
  bool well = can_try_checks(node);
  std::uint32_t tokens = 0;
  for (const std::string& observer : node.observers) {
    const ClassOpinion* said = said_by(node, observer, kCanary);
    if (said == nullptr) continue;
    well = well && said->agreement.unanswered.check == ResultTest::None;
    if (!all.depth.stopped) tokens = std::max(tokens, said->agreement.tried_tokens);
  }
  const bool new_questions = !all.tried && !agreement_of(state, trial.node).baselines.empty();
  if (!well || all.questions.stopped || (!new_questions && tokens <= all.cleared_tokens)) {
    trial.ends = kNever;
    trial.tokens = 0;
  } else if (trial.ends == kNever || tokens > trial.tokens) {
    trial.ends = state.now + kTrialTime;
    trial.tokens = tokens;
  }
}

}  // namespace

void follow_check_trial(Applying& ap, const ServiceSpec& service, const std::string& name) {
  if (ap.state.level < kGateSafeChecks) return;
  choose_trial_node(ap, service, name);
  ServiceAgreement& all = ap.state.agreements.services[service.name];
  if (!all.trial.node.empty()) time_trial(ap, all);
}

Time check_trials_due(const State& state) {
  Time due = kNever;
  for (const auto& [service, all] : state.agreements.services) due = std::min(due, all.trial.ends);
  return due;
}

void end_check_trials(Applying& ap) {
  for (auto& [service, all] : ap.state.agreements.services) {
    if (all.trial.ends > ap.state.now) continue;
    all.tried = true;
    all.cleared_tokens = std::max(all.cleared_tokens, all.trial.tokens);
    all.trial = {.node = all.trial.node};
    ap.watches_changed = true;
  }
}

}  // namespace fettle::core
