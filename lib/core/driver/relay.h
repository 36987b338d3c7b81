// Relay: a voter's part between the leader and the agents that have a link to it. What agents say
// goes by way of it, and is lost with any connection on that way; so it counts how often its way to
// the leader was made anew, and each time the leader hears who its agents are and the agents say
// all that they see. Pure; group/voter.h drives it.
#pragma once

#include <cstdint>
#include <map>
#include <set>
#include <string>
#include <vector>

#include "core/driver/reach.h"

namespace fettle::core {

class Relay {
 public:
  /// An agent's link is up, or it says anew what it is. What both return is for the leader.
  AgentLinks up(const MemberFacts& agent);
  AgentLinks down(const std::string& agent);
  /// By name, as they say of themselves.
  const std::map<std::string, MemberFacts>& agents() const { return agents_; }
  /// All of them, in parts that have room in a frame: what the leader is told whenever the way to
  /// it is new.
  std::vector<AgentLinks> whole() const;
  static constexpr std::size_t kAgentsPerPart = 512;

  /// This voter follows another leader now, or nobody (empty).
  void follows(const std::string& leader, Term term);
  /// This voter's own connection to the peer is up. True: the way to the leader is new.
  bool connected(const std::string& peer);
  /// The peer has opened its connection to this voter anew. Likewise, for it forgot whom it reached
  /// by the old one, though nothing happened to this voter's own.
  bool opened(const std::string& peer);
  /// What the agent said last did not go up: it is to say all again.
  void missed(const std::string& agent);
  /// Those of whom that is so since the last call.
  std::vector<std::string> take_missed();
  /// Of what the agent says; another number whenever something may be lost.
  std::uint64_t way(const std::string& agent) const;

 private:
  bool is_new(const std::string& peer);

  std::map<std::string, MemberFacts> agents_;
  std::string leader_;
  Term term_;
  std::uint64_t way_ = 0;
  std::map<std::string, std::uint64_t> lost_words_;  // by agent: how often
  std::set<std::string> missed_;
};

}  // namespace fettle::core
