// Liveness: which members the group counts on. The leader commits that a
// member is lost, or back; observers are then assigned anew over the live ones, a lost one's
// opinions are dropped, and steps on its host fail at once (engine/members.cc). Pure.
#pragma once

#include <cstddef>
#include <string>

#include "core/state/applying.h"
#include "core/state/command.h"

namespace fettle::core {

/// A member of the group that is not committed as lost.
bool is_live(const State& state, const std::string& member);
/// How many they are.
std::size_t live_count(const State& state);

}  // namespace fettle::core
