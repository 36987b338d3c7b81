#include "core/state/maintained_hosts.h"

#include <algorithm>
#include <functional>

namespace fettle::core {

const HostMaintenance* maintenance_of(const State& state, const std::string& host) {
  const auto found = state.maintained.find(host);
  return found == state.maintained.end() || found->second.ended ? nullptr : &found->second;
}

bool is_host_quiet(const State& state, const std::string& host) {
  return state.maintained.contains(host);
}

bool is_on_quiet_host(const State& state, const std::string& node) {
  return std::ranges::any_of(state.maintained,
                             [&](const auto& one) { return one.second.nodes.contains(node); });
}

bool returns_with_host(const State& state, const std::string& node) {
  return std::ranges::any_of(state.maintained, [&](const auto& one) {
    return one.second.ended && one.second.nodes.contains(node);
  });
}

std::vector<std::string> voting_members(const State& state) {
  std::vector<std::string> names;
  for (const auto& [name, facts] : state.members) {
    if (facts.role == MemberRole::Voter && !state.learners.contains(name)) names.push_back(name);
  }
  return names;
}

std::vector<std::string> voters_beside(const State& state, const std::string& host) {
  std::vector<std::string> names = voting_members(state);
  std::erase_if(names, [&](const std::string& name) {
    return name == host || state.lost.contains(name) || maintenance_of(state, name) != nullptr;
  });
  return names;
}

WallTime leaderless_until(const State& state) {
  if (state.maintained.empty()) return {};
  const std::vector<std::string> voters = voting_members(state);
  std::vector<WallTime> ends;
  for (const std::string& name : voters) {
    if (const HostMaintenance* one = maintenance_of(state, name)) ends.push_back(one->until);
  }
  std::ranges::sort(ends, std::greater{});
  const std::size_t dispensable = (std::max<std::size_t>(voters.size(), 1) - 1) / 2;
  return ends.size() > dispensable ? ends[dispensable] : WallTime{};
}

}  // namespace fettle::core
