// What the engine keeps for the comparison of nodes' results. health/agreement.h has the rules.
#pragma once

#include <algorithm>
#include <cstddef>
#include <cstdint>
#include <map>
#include <optional>
#include <string>
#include <vector>

#include "core/model/fingerprint.h"
#include "core/model/time.h"

namespace fettle::core {

struct NodeAgreement {
  static constexpr std::size_t kModelsMax = 4;

  std::vector<Baseline> baselines;  // one for each model, the newest last
  std::uint32_t generation = 0;     // as in AgreementHints
  std::uint32_t round = 0;
  std::uint32_t depth_round = 0;
  std::uint64_t new_model_of = 0;  // the number of the rollout that gave it a new model
  /// It was down for wrong responses, and its canary has not passed since.
  bool must_agree = false;
  bool needed = false;    // it must agree, but too few others serve
  bool accepted = false;  // an operator said that its first result of each model is right
  bool changing = false;  // a rollout changes it now, so its results mean nothing
  bool warned = false;    // it differs, and its verdict does not say so
  std::string warning;
  bool death_counted = false;  // it is down, and a CheckDeaths counts that
};

/// The node's baseline for the request that gave `like`; or null.
inline auto* baseline_for(auto& node, const Fingerprint& like) {
  const auto found = std::ranges::find_if(
      node.baselines, [&](const Baseline& one) { return is_same_request(one.result, like); });
  return found == node.baselines.end() ? nullptr : &*found;
}

/// Nodes that died right after a check.
struct CheckDeaths {
  std::optional<Time> latest;
  bool stopped = false;  // the check is not sent (health/check_deaths.h)
};

/// One node gets what is new before the others do (health/check_trials.h).
struct CheckTrial {
  std::string node;          // empty: none could be chosen yet
  Time ends = kNever;        // then the others get what it has responded to
  std::uint32_t tokens = 0;  // of the longest prompt among that
};

struct ServiceAgreement {
  bool tried = false;  // a node has answered the questions, and all nodes get them
  CheckDeaths questions;
  CheckDeaths depth;
  CheckTrial trial;
  std::uint32_t cleared_tokens = 0;  // as in AgreementHints
};

struct Agreements {
  std::map<std::string, NodeAgreement> nodes;
  std::map<std::string, ServiceAgreement> services;
};

template <typename Archive>
void fields(Archive& ar, NodeAgreement& v) {
  ar(v.baselines, v.generation, v.round, v.depth_round, v.new_model_of, v.must_agree, v.needed,
     v.accepted, v.changing, v.warned, v.death_counted);
  prose(ar, v.warning);
}
template <typename Archive>
void fields(Archive& ar, CheckDeaths& v) {
  ar(v.latest, v.stopped);
}
template <typename Archive>
void fields(Archive& ar, ServiceAgreement& v) {
  ar(v.tried, v.questions, v.depth);
  since(ar, kGateSafeChecks, v.trial.node, v.trial.ends, v.trial.tokens, v.cleared_tokens);
}
template <typename Archive>
void fields(Archive& ar, Agreements& v) {
  ar(v.nodes, v.services);
}

}  // namespace fettle::core
