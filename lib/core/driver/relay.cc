#include "core/driver/relay.h"

namespace fettle::core {

AgentLinks Relay::up(const MemberFacts& agent) {
  agents_.insert_or_assign(agent.name, agent);
  return {.term = term_, .up = {agent}};
}

AgentLinks Relay::down(const std::string& agent) {
  agents_.erase(agent);
  missed_.erase(agent);
  lost_words_.erase(agent);
  return {.term = term_, .down = {agent}};
}

std::vector<AgentLinks> Relay::whole() const {
  std::vector<AgentLinks> parts{{.term = term_, .whole = true}};
  for (const auto& [name, facts] : agents_) {
    if (parts.back().up.size() == kAgentsPerPart) parts.push_back({.term = term_});
    parts.back().up.push_back(facts);
  }
  return parts;
}

void Relay::missed(const std::string& agent) {
  if (!agents_.contains(agent) || !missed_.insert(agent).second) return;
  ++lost_words_[agent];
}

std::vector<std::string> Relay::take_missed() {
  std::vector<std::string> agents(missed_.begin(), missed_.end());
  missed_.clear();
  return agents;
}

std::uint64_t Relay::way(const std::string& agent) const {
  const auto lost = lost_words_.find(agent);
  return way_ + (lost == lost_words_.end() ? 0 : lost->second);
}

void Relay::follows(const std::string& leader, Term term) {
  leader_ = leader;
  term_ = term;
  ++way_;
}

bool Relay::is_new(const std::string& peer) {
  if (leader_.empty() || peer != leader_) return false;
  ++way_;
  return true;
}

bool Relay::connected(const std::string& peer) { return is_new(peer); }

bool Relay::opened(const std::string& peer) { return is_new(peer); }

}  // namespace fettle::core
