// ProbedNode: what a probe can know of its node without asking it: the group's hints, the request
// log, and what this member's probes have learned of the node and its peers.
#pragma once

#include <cstdint>
#include <memory>
#include <string>
#include <utility>
#include <vector>

#include "probes/probe.h"

namespace fettle::probes {

/// How a detail begins if there is nothing to ask without harm; `fettle doctor` then only warns.
inline constexpr const char* kRestingPrefix = "resting: ";

class ProbedNode {
 public:
  ProbedNode(const Target& target, ProbeContext& context)
      : name_(target.node),
        service_(target.service),
        context_(context),
        record_(context.memory->join(target.service, target.node)) {}

  const std::string& name() const { return name_; }
  NodeRecord& record() const { return *record_; }
  /// As of the samples before the present one.
  const core::WorkRecord& work() const;
  /// Of these, a model that has served there, and at which all users now fail. Empty: none.
  std::string failing_model(const std::vector<std::string>& models) const;
  std::vector<ServiceMemory::Peer> peers() const { return context_.memory->peers(service_, name_); }

  core::CanaryHints hints() const {
    return context_.hints ? context_.hints(name_) : core::CanaryHints{};
  }
  core::AgreementHints agreement() const {
    return context_.agreement ? context_.agreement(name_) : core::AgreementHints{};
  }
  void doubt() const {
    if (context_.doubted) context_.doubted(name_);
  }
  /// CannotProbe where this member has no request log, or clients bypass the gateway.
  core::UsersSay users() const {
    return record_->bypass.discount(users_of(name_), io::Loop::now());
  }
  /// Takes a reading of the counters. True: it shows clients who bypass the gateway.
  bool shows_bypass(const core::EngineCounters& counters) const;
  core::UsersSay users_of(const std::string& node) const {
    return context_.users ? context_.users(node) : core::UsersSay{};
  }
  /// For the node's core::InferencePolicy. `loaded`: the models that it has in memory now.
  core::NodeSituation situation(const std::set<std::string>& loaded) const;
  core::NodeSituation situation() const { return situation(record_->served); }
  core::InferencePolicy& policy() const { return record_->policy; }
  bool is_suspect() const { return situation().is_suspect(); }
  /// Of several models, the greatest is asked next: one that failed until it passes, or whose users
  /// have had trouble, else each in turn. One model can hang or be broken beside others that work.
  std::pair<bool, std::int64_t> turn_of(const std::string& model) const {
    const auto known = record_->models.find(model);
    if (known == record_->models.end()) return {false, 0};
    const bool troubles = users().activity.trouble.concerns(model, known->second.asked);
    return {known->second.failed || troubles, -known->second.asked.ns};
  }
  bool has_users() const { return situation().has_users(); }

 private:
  std::string name_;
  std::string service_;
  ProbeContext& context_;
  std::shared_ptr<NodeRecord> record_;  // shared by the node's probes
};

}  // namespace fettle::probes
