#include "core/health/liveness.h"

namespace fettle::core {
bool is_live(const State& state, const std::string& member) {
  return state.members.contains(member) && !state.lost.contains(member);
}

std::size_t live_count(const State& state) { return state.members.size() - state.lost.size(); }

std::vector<std::string> live_members(const State& state) {
  std::vector<std::string> live;
  for (const auto& [name, facts] : state.members) {
    if (!state.lost.contains(name)) live.push_back(name);
  }
  return live;
}

}  // namespace fettle::core
