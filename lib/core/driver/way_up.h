// WayUp: by way of which voter an agent is heard by the leader. Pure; the daemon's agents and the
// simulator's ask the same.
#pragma once

#include <cstdint>
#include <map>
#include <string>

#include "base/ids.h"

namespace fettle::core {

/// What a voter says to its agents: whom it follows, and reaches; empty: nobody, so that it passes
/// nothing on.
struct Followed {
  std::string leader;
  std::uint64_t generation = 1;
  Term term;
  /// Counts how often its way to the leader was made anew: what an agent said before may be lost,
  /// so it says all again.
  std::uint64_t way = 0;
  friend bool operator==(const Followed&, const Followed&) = default;
};

/// The leader itself if there is a link to it, else the voter with the newest word of one; `now` if
/// that is as good. `said` by voter with a link. Empty: nobody passes anything on.
std::string way_up(const std::map<std::string, Followed>& said, const std::string& now);

template <typename Archive>
void fields(Archive& ar, Followed& v) {
  ar(v.leader, v.generation, v.term, v.way);
}

}  // namespace fettle::core
