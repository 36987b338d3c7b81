#include "core/cluster/state_hashes.h"

#include <algorithm>
#include <string>

#include "core/health/liveness.h"
#include "core/health/troubles.h"

namespace fettle::core {
namespace {

using Hashes = std::map<std::string, std::uint64_t>;  // by voter

Concern about_state(const std::string& voter) { return {.trouble = Trouble::State, .host = voter}; }

bool holds_log(const State& state, const std::string& name) {
  const auto member = state.members.find(name);
  return member != state.members.end() && member->second.role == MemberRole::Voter;
}

bool is_voter(const State& state, const std::string& name) {
  return holds_log(state, name) && !state.learners.contains(name);
}

std::size_t voters_of(const State& state) {
  return static_cast<std::size_t>(std::ranges::count_if(
      state.members, [&](const auto& one) { return is_voter(state, one.first); }));
}

std::optional<std::uint64_t> majority_of(const State& state, const Hashes& hashes) {
  for (const auto& one : hashes) {
    const auto alike =
        static_cast<std::size_t>(std::ranges::count_if(hashes, [&](const auto& other) {
          return other.second == one.second && is_voter(state, other.first);
        }));
    if (alike * 2 > voters_of(state)) return one.second;
  }
  return std::nullopt;
}

bool differ(const Hashes& hashes) {
  return std::ranges::any_of(hashes,
                             [&](const auto& one) { return one.second != hashes.begin()->second; });
}

/// Every voter that could has told it.
bool is_complete(const State& state, const Hashes& hashes) {
  return std::ranges::all_of(state.members, [&](const auto& member) {
    const bool votes = is_voter(state, member.first) && is_live(state, member.first);
    return !votes || hashes.contains(member.first);
  });
}

/// Those whose state is as that of most are well, the others have stopped.
void tell_odd_ones(Applying& ap, const Hashes& hashes, std::uint64_t majority) {
  close_trouble(ap, about_state(""), "most members hold the same state");
  for (const auto& [voter, hash] : hashes) {
    if (hash == majority) {
      close_trouble(ap, about_state(voter), voter + " holds the same state as most");
      continue;
    }
    open_trouble(ap, about_state(voter),
                 "the state of " + voter +
                     " is not that of most members, so it has stopped. To bring it back, remove it "
                     "from the group and add it again with an empty data directory");
  }
}

void tell_if_split(Applying& ap, Index index, const Hashes& hashes) {
  if (!differ(hashes) || !is_complete(ap.state, hashes)) return;
  open_trouble(ap, about_state(""),
               "the members' states differ after entry " + std::to_string(index.value) +
                   ", and no majority agrees on one, so nobody has stopped: " +
                   "freeze what Fettle does (fettle freeze), and keep their data for a report");
}

}  // namespace

bool is_news(const State& state, const command::StateHash& said) {
  if (!holds_log(state, said.voter) || said.index > state.applied) return false;
  const auto told = state.hashes.find(said.index);
  if (told == state.hashes.end()) return false;
  const auto before = told->second.find(said.voter);
  return before == told->second.end() || before->second != said.hash;  // a restart may mend it
}

void expect_hashes(State& state, Index index) {
  state.hashes.try_emplace(index);
  if (state.hashes.size() > kHashedEntriesKept) state.hashes.erase(state.hashes.begin());
}

std::optional<std::uint64_t> majority_hash(const State& state, const command::StateHash& said) {
  if (!is_news(state, said)) return std::nullopt;
  const auto told = state.hashes.find(said.index);
  Hashes hashes = told == state.hashes.end() ? Hashes{} : told->second;
  hashes[said.voter] = said.hash;
  return majority_of(state, hashes);
}

std::optional<std::uint64_t> agreed_hash(const State& state, Index index) {
  const auto told = state.hashes.find(index);
  return told == state.hashes.end() ? std::nullopt : majority_of(state, told->second);
}

void take_hash(Applying& ap, const command::StateHash& said) {
  if (!is_news(ap.state, said)) return;
  Hashes& hashes = ap.state.hashes[said.index];
  hashes[said.voter] = said.hash;
  if (const auto majority = majority_of(ap.state, hashes)) {
    tell_odd_ones(ap, hashes, *majority);
  } else {
    tell_if_split(ap, said.index, hashes);
  }
}

void recount_hashes(Applying& ap) {
  for (auto at = ap.state.hashes.rbegin(); at != ap.state.hashes.rend(); ++at) {
    if (majority_of(ap.state, at->second)) return;  // older entries no longer matter
    tell_if_split(ap, at->first, at->second);
  }
}

void forget_hashes(Applying& ap, const std::string& voter) {
  close_trouble(ap, about_state(voter), voter + " has left the group");
  for (auto& [index, hashes] : ap.state.hashes) hashes.erase(voter);
}

}  // namespace fettle::core
