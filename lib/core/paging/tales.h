// Tales: hundreds of incidents are too many for one entry to look at. They are looked through in
// rounds, a part with each entry, until a message is due. Only then are all of them read at once.
// Pure.
#pragma once

#include <cstdint>
#include <set>
#include <string>
#include <vector>

#include "core/state/applying.h"

namespace fettle::core {

enum class LookedThrough : std::uint8_t {
  NotYet,
  NothingToSend,  // a round has ended
  ReadAll,        // they are few, or a message is due
};
/// Of services whose messages wait for each other. `news`: something has happened to one of them.
LookedThrough look_through(Applying& ap, const std::vector<std::string>& services, bool news);

/// The first service of each such group whose round has not ended.
std::set<std::string> in_a_round(const State& state);

}  // namespace fettle::core
