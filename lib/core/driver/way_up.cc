#include "core/driver/way_up.h"

#include <tuple>

namespace fettle::core {

std::string way_up(const std::map<std::string, Followed>& said, const std::string& now) {
  const auto rank = [&](const std::string& voter, const Followed& word) {
    return std::tuple(word.generation, word.term, word.leader == voter, voter == now);
  };
  std::string best;
  for (const auto& [voter, word] : said) {
    if (word.leader.empty()) continue;
    if (best.empty() || rank(voter, word) > rank(best, said.at(best))) best = voter;
  }
  return best;
}

}  // namespace fettle::core
