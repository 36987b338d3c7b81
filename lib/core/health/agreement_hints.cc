#include "core/health/agreement_hints.h"

#include <algorithm>
#include <utility>

#include "core/health/canary_hints.h"
#include "core/health/votes.h"
#include "core/replay/first_trial.h"
#include "core/state/planned_facts.h"

namespace fettle::core {

bool compares_results(const State& state, const ServiceSpec& service) {
  return state.level >= kGateAgreement && service.agreement != Agreement::Off &&
         !service.observes && std::ranges::any_of(service.probes, &ProbeSpec::asks_model);
}

const NodeAgreement& agreement_of(const State& state, const std::string& node) {
  static const NodeAgreement kNone;
  const auto found = state.agreements.nodes.find(node);
  return found == state.agreements.nodes.end() ? kNone : found->second;
}

std::uint64_t version_of(const State& state, const ServiceSpec& service, const NodeSpec& node) {
  if (state.level < kGateRequestJudge) return 0;
  return stable_hash(to_string(node.address) + "/" + service.model.id + "/" +
                     service.model.revision) +
         agreement_of(state, node.name).generation;
}

const ServiceAgreement& agreement_of(const State& state, const ServiceSpec& service) {
  static const ServiceAgreement kNone;
  const auto found = state.agreements.services.find(service.name);
  return found == state.agreements.services.end() ? kNone : found->second;
}

const ClassOpinion* reported_difference(const State& state, const std::string& name) {
  const NodeState& node = state.nodes.at(name);
  std::size_t at_depth = 0;
  for (const std::string& observer : node.observers) {
    const ClassOpinion* said = said_by(node, observer, kCanary);
    if (said == nullptr || !said->agreement.differs) continue;
    if (said->agreement.generation != agreement_of(state, name).generation) continue;
    if (!said->agreement.at_depth) return said;
    const ServiceSpec& service = *find_service(state.spec, node.service);
    if (++at_depth >= quorum_of(state, service, node, kCanary)) return said;
  }
  return nullptr;
}

bool is_held_by_warning(const State& state, const ServiceSpec& service, const std::string& node) {
  return service.agreement != Agreement::Observe && agreement_of(state, node).warned;
}

bool is_at_rollout_gate(const State& state, const std::string& node) {
  const Rollout* rollout = open_rollout(state, state.nodes.at(node).service);
  return rollout != nullptr && !rollout->returning && has_it(*rollout, node);
}

ServiceResults::ServiceResults(const State& state, const ServiceSpec& service)
    : state_(state), service_(service), rollout_(open_rollout(state, service.name)) {
  if (!compares_results(state, service)) return;
  if (state.level >= kGateSafeChecks) {
    first_ = agreement_of(state, service).trial.node;
  } else if (!agreement_of(state, service).tried) {
    first_ = replay::first_to_ask(state, service);
  }
  for (const NodeSpec& node : service.nodes) {
    for (const Baseline& baseline : agreement_of(state, node.name).baselines) {
      const Fingerprint& result = baseline.result;
      baselines_[{has_new_model(node.name), result.model, result.kind}].push_back(&baseline);
    }
  }
}

bool ServiceResults::has_new_model(const std::string& node) const {
  return rollout_ != nullptr && agreement_of(state_, node).new_model_of == rollout_->number;
}

bool ServiceResults::may_ask(const std::string& node) const {
  const ServiceAgreement& all = agreement_of(state_, service_);
  return compares_results(state_, service_) && !all.questions.stopped &&
         (all.tried || node == first_) && !agreement_of(state_, node).changing;
}

const std::optional<Consensus>& ServiceResults::consensus(const std::string& node,
                                                          const Fingerprint& like) {
  const auto [known, is_new] = consensus_.try_emplace({has_new_model(node), like.model, like.kind});
  if (const auto all = baselines_.find(known->first); is_new && all != baselines_.end()) {
    known->second = consensus_of(all->second);
  }
  return known->second;
}

AgreementHints ServiceResults::hints(const std::string& node) {
  if (!may_ask(node)) return {};
  const NodeAgreement& own = agreement_of(state_, node);
  const bool on_trial = is_at_rollout_gate(state_, node);
  AgreementHints hints{
      .enabled = true,
      .depth = !agreement_of(state_, service_).depth.stopped,
      .required = !own.baselines.empty() && (own.must_agree || on_trial) && !own.needed,
      .enforced = service_.agreement == Agreement::Enforce || own.must_agree || on_trial,
      .generation = own.generation,
      .round = own.round,
      .depth_round = own.depth_round};
  if (state_.level >= kGateSafeChecks) {
    hints.goes_first = node == first_;
    hints.cleared_tokens = agreement_of(state_, service_).cleared_tokens;
  }
  if (service_.agreement == Agreement::Observe) {
    hints.only_warns = true;
    hints.required = hints.enforced = false;
  }
  // A canary passes only after its comparison. Where a difference would merely warn, that must not
  // delay the node's return. A standing warning would end without the canary's report.
  const NodeState& known = state_.nodes.at(node);
  const bool returns = known.verdict == Verdict::Down && known.role == NodeRole::Active;
  if (returns && !hints.enforced && !own.warned) return {};
  for (const Baseline& baseline : own.baselines) {
    hints.references.push_back(reference_of(&baseline, consensus(node, baseline.result)));
  }
  if (own.accepted) return hints;
  for (const auto& [key, all] : baselines_) {
    const Fingerprint& like = all.front()->result;
    if (hints.references.size() == 2 * NodeAgreement::kModelsMax) break;
    if (std::get<0>(key) != has_new_model(node) || baseline_for(own, like) != nullptr) continue;
    if (const auto& peers = consensus(node, like)) {
      hints.references.push_back(reference_of(nullptr, peers));
    }
  }
  return hints;
}

std::vector<ResultStanding> ServiceResults::standings(const std::string& node) {
  const NodeAgreement& own = agreement_of(state_, node);
  const auto standing_of = [&](const Fingerprint& result, const Baseline* past) {
    const std::optional<Consensus>& peers = consensus(node, result);
    const Reference reference = reference_of(past, peers);
    ResultStanding standing{
        .result = result,
        .from_peers = peers ? std::optional(distance_between(peers->result, result)) : std::nullopt,
        .from_past = std::nullopt,
        .tolerance = reference.own ? tolerance_for(reference.spread) : kAnotherModel,
        .recalled = reference.recalled};
    if (reference.own && *reference.own != result) {
      standing.from_past = distance_between(*reference.own, result);
    }
    return standing;
  };
  std::vector<ResultStanding> all;
  const ClassOpinion* said = reported_difference(state_, node);
  if (said != nullptr && said->agreement.result) {
    const Fingerprint& result = *said->agreement.result;
    all.push_back(standing_of(result, baseline_for(own, result)));
  }
  for (const Baseline& baseline : own.baselines) {
    if (!all.empty() && is_same_request(all.front().result, baseline.result)) continue;
    all.push_back(standing_of(baseline.result, &baseline));
  }
  return all;
}

}  // namespace fettle::core
