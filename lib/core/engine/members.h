// Members: who the group is. Those who hold its log are named by its configuration, of whose change
// the agreement's own entries tell the engine (Engine::configure); an agent is a member from its
// first facts on, until a person removes it. Observers, hosts and troubles follow.
#pragma once

#include <cstddef>
#include <string>
#include <vector>

#include "core/state/applying.h"
#include "core/state/command.h"

namespace fettle::core {

/// Agents in a group at most.
inline constexpr std::size_t kAgentsMax = 10'000;

/// NotFound: no such agent. The name is free from here on: an agent that still runs joins anew.
ClientAnswer remove_agent(Applying& ap, const command::RemoveAgent& command);
/// Takes the leader's news with one new assignment of observers. What does not hold is left out:
/// facts of a voter that the configuration does not name, of a member that is known in the other
/// role or under another incarnation, and of one agent more than kAgentsMax.
void update_members(Applying& ap, const command::UpdateMembers& command);

/// The members that hold the log are `servers`, no others. Who is new has no facts yet: its first
/// hello brings them, under whatever incarnation it has.
void configure_members(Applying& ap, const std::vector<std::string>& servers);

/// What a person says who has one member go on alone.
struct Survival {
  std::string survivor;
  std::uint64_t generation_seen = 0;  // the newest that its host has acted for
  bool no_holders = false;            // nobody holds a lease of the old group any more
  bool from_copy = false;             // the lost group may have gone on (core/engine/recovery.h)
  WallTime wall{};                    // now
};
/// How many generations the new group is ahead of `state`. Each has its own range of numbers.
std::uint64_t generations_ahead(const State& state, const Survival& said);
/// All others are lost for good: the survivor is the only member, of the next generation, under
/// which no key repeats and no old member is heard. Its incarnation is forgotten: the next start
/// says it. All numbers go on far above those of the copy (core/state/skipped.h), and until the
/// longest lease of the old group must be over, none is granted.
void keep_only(Applying& ap, const Survival& said);

}  // namespace fettle::core
