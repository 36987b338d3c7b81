// What the canaries of a service are told about agreement, and how far each node is from its peers.
// Both follow from the state alone.
#pragma once

#include <map>
#include <optional>
#include <string>
#include <tuple>
#include <vector>

#include "core/health/baselines.h"
#include "core/state/state.h"

namespace fettle::core {

bool compares_results(const State& state, const ServiceSpec& service);

/// An empty one if the state has none.
const NodeAgreement& agreement_of(const State& state, const std::string& node);
const ServiceAgreement& agreement_of(const State& state, const ServiceSpec& service);
/// Changes with the node's address or model, in a rollout, and with `fettle accept`.
std::uint64_t version_of(const State& state, const ServiceSpec& service, const NodeSpec& node);

/// The opinion of an observer that finds a difference since the node's past was last dropped; or
/// null. A model may miss a number by chance, so a fault at depth needs a quorum.
const ClassOpinion* reported_difference(const State& state, const std::string& node);

/// The node has the warning of a difference, and that keeps a rollout or a standby waiting.
bool is_held_by_warning(const State& state, const ServiceSpec& service, const std::string& node);

/// The node has the version of an open rollout, and does not get the old one back yet.
bool is_at_rollout_gate(const State& state, const std::string& node);

/// One model at one node, for people.
struct ResultStanding {
  Fingerprint result;                  // the reported one while it differs, else its past
  std::optional<Distance> from_peers;  // nothing: most nodes have no result in common
  std::optional<Distance> from_past;   // only while it differs
  Distance tolerance = 0;
  std::uint32_t recalled = 0;  // Reference::recalled
};

/// The baselines of one service. It computes each consensus once, so the baselines must not change
/// while it is in use. In a rollout with `new_model`, only nodes with the same version are peers.
class ServiceResults {
 public:
  ServiceResults(const State& state, const ServiceSpec& service);

  /// Of the node's peers and itself, for the request that gave `like`.
  const std::optional<Consensus>& consensus(const std::string& node, const Fingerprint& like);

  AgreementHints hints(const std::string& node);
  std::vector<ResultStanding> standings(const std::string& node);

 private:
  using Key = std::tuple<bool, std::string, RequestKind>;  // new model, model, kind

  bool has_new_model(const std::string& node) const;
  bool may_ask(const std::string& node) const;

  const State& state_;
  const ServiceSpec& service_;
  const Rollout* rollout_;  // the open one, or null
  std::string first_;       // the node that gets a new check before the others
  std::map<Key, std::vector<const Baseline*>> baselines_;
  std::map<Key, std::optional<Consensus>> consensus_;
};

}  // namespace fettle::core
