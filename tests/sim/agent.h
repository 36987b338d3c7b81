// Agent: one simulated fettled without a log: a group::Agent with links to two voters.
#pragma once

#include <memory>
#include <string>
#include <vector>

#include "group/agent.h"
#include "tests/sim/host.h"

namespace fettle::sim {

class Agent final : public Host {
 public:
  Agent(World& world, const std::string& name, std::uint64_t seed);

  void start() override;
  void crash() override;
  /// The voter by way of which the leader hears it; empty: none.
  const std::string& speaks_by() const { return agent_->voter(); }

 private:
  void tell(std::vector<core::Opinion> opinions) override { agent_->report(std::move(opinions)); }
  void tell(Views views) override { agent_->report_directors(std::move(views)); }
  void tell(const core::executor::Answer& one) override { agent_->answer(one.key, one.result); }
  std::vector<core::DirectorWatch> directors() const override { return agent_->directors(); }
  Index known_index() const override { return agent_->applied().index; }

  group::AgentEdges edges();
  group::LinkEvents link_events();
  void beat();

  core::MemberFacts facts_;
  std::unique_ptr<group::Agent> agent_;
  std::vector<group::Peer> voters_;  // that it has links to, or dials
};

}  // namespace fettle::sim
