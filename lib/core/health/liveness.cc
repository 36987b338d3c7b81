#include "core/health/liveness.h"

namespace fettle::core {
bool is_live(const State& state, const std::string& member) {
  return state.members.contains(member) && !state.lost.contains(member);
}

std::size_t live_count(const State& state) { return state.members.size() - state.lost.size(); }

}  // namespace fettle::core
