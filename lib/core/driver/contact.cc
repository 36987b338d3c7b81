#include "core/driver/contact.h"

#include <algorithm>

namespace fettle::core {

void Contact::up(const std::string& peer, Time now) {
  Link& link = links_[peer];
  link = {.up = true, .since = now, .steady = link.steady};
}

void Contact::down(const std::string& peer, Time now) {
  Link& link = links_[peer];
  const bool steady = link.up ? now - link.since >= kSteady : link.steady;
  link = {.up = false, .since = now, .steady = steady};
}

void Contact::set_silent(const std::string& peer, bool silent, Time now) {
  Link& link = links_.try_emplace(peer, Link{.since = now}).first->second;
  link.silent_since = silent ? std::min(link.silent_since, now) : kNever;
}

void Contact::begin_to_lead(Time now) {
  leads_since_ = now;
  proposed_.clear();
}

command::UpdateMembers Contact::due(const State& state, const std::string& self, Time now) {
  std::erase_if(links_, [&](const auto& one) {
    return !one.second.up && now - one.second.since >= kSteady &&
           !state.members.contains(one.first);
  });
  std::erase_if(proposed_, [&](const auto& one) { return !state.members.contains(one.first); });
  command::UpdateMembers update;
  for (const auto& [name, facts] : state.members) {
    const bool lost = state.lost.contains(name);
    // A member that was added just now has its time to connect, too.
    const Link& link = links_.try_emplace(name, Link{.since = now}).first->second;
    const bool silent = link.up && link.silent_since != kNever;
    const bool works = link.up && !silent;
    const Duration standing = now - std::max(silent ? link.silent_since : link.since, leads_since_);
    const Duration enough = link.steady ? std::min(kBackSoon, back_after_) : back_after_;
    const bool is_back = name == self || (works && now - link.since >= enough);
    const bool is_lost = name != self && !works && standing >= lost_after_;
    if (!(lost ? is_back : is_lost)) {
      proposed_.erase(name);
      continue;
    }
    const auto before = proposed_.find(name);
    if (before != proposed_.end() && now - before->second < kAgainAfter) continue;
    proposed_[name] = now;
    if (lost) {
      update.back.push_back(name);
    } else if (silent) {
      update.lost.push_back({name, "the leader reaches it, but hears nothing from it. Check that " +
                                       name + " can connect to " + self});
    } else {
      update.lost.push_back(
          {name, "the leader has had no link to it for " + to_string(lost_after_)});
    }
  }
  return update;
}

}  // namespace fettle::core
