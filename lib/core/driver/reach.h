// Reach: the leader's table of which voters have a link to which agent, and what each agent says of
// itself, as the voters tell it. Holds for one term: a leader begins with an empty one. Pure.
#pragma once

#include <map>
#include <set>
#include <string>
#include <vector>

#include "base/ids.h"
#include "core/state/state.h"

namespace fettle::core {

/// What a voter tells the leader of `term`: which agents have a link to it: all of them, or what
/// changed since.
struct AgentLinks {
  Term term;
  bool whole = false;
  std::vector<MemberFacts> up;
  std::vector<std::string> down;
};

class Reach {
 public:
  /// What a voter's word changed.
  struct News {
    std::vector<std::string> up;     // reached by somebody now, and by nobody before
    std::vector<std::string> down;   // reached by nobody any more
    std::vector<std::string> moved;  // reached before and now, by others
  };

  /// Forgets what was told for another term.
  void begin(Term term);
  Term term() const { return term_; }

  /// `voter` has links to these agents; `whole`: and to no others.
  News linked(const std::string& voter, const std::vector<MemberFacts>& agents, bool whole);
  News unlinked(const std::string& voter, const std::vector<std::string>& agents);
  /// The voter itself is out of reach.
  News lost(const std::string& voter);

  bool has(const std::string& voter, const std::string& agent) const;
  /// A voter with a link to the agent, `own` if it has one; another one with each `turn`. Empty:
  /// there is none.
  std::string via(const std::string& agent, const std::string& own, std::size_t turn) const;
  /// By name, of the agents that are reached.
  const std::map<std::string, MemberFacts>& facts() const { return facts_; }

 private:
  void unlink(const std::string& voter, const std::string& agent, News& news);

  Term term_;
  std::map<std::string, std::set<std::string>> voters_;  // by agent; none is empty
  std::map<std::string, MemberFacts> facts_;             // by agent, of those in voters_
};

template <typename Archive>
void fields(Archive& ar, AgentLinks& v) {
  ar(v.term, v.whole, v.up, v.down);
}

}  // namespace fettle::core
