#include "core/health/liveness.h"

#include "base/check.h"
#include "core/health/troubles.h"
#include "core/repair/drift.h"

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

LivenessNews take_liveness(State& state, const std::vector<command::MemberLost>& lost,
                           const std::vector<std::string>& back) {
  LivenessNews news;
  for (const std::string& name : back) {
    if (FETTLE_MUTANT(core_lost_member_stays_lost)) break;
    if (state.lost.erase(name) > 0) news.back.push_back(name);
  }
  for (const command::MemberLost& one : lost) {
    if (!is_live(state, one.name) || live_count(state) <= 1) continue;
    state.lost.emplace(one.name, LostMember{state.now, state.wall, one.reason});
    news.lost.push_back(one.name);
  }
  return news;
}

void tell_liveness(Applying& ap, const LivenessNews& news) {
  if (!news.empty()) renew_all(ap);
  for (const std::string& name : news.lost) {
    const std::string reason = "member " + name + " is lost: " + ap.state.lost.at(name).reason;
    ap.happened({.kind = "member.lost", .value = name, .reason = reason});
    open_trouble(ap, about_member(name), reason);
  }
  for (const std::string& name : news.back) {
    const std::string reason = "member " + name + " is back";
    ap.happened({.kind = "member.back", .value = name, .reason = reason});
    const auto lost = ap.state.troubles.find(about_member(name));
    if (lost != ap.state.troubles.end()) {
      directors_back(ap, name, ap.state.incidents.at(lost->second).opened);
    }
    close_trouble(ap, about_member(name), reason);
  }
}

}  // namespace fettle::core
