// EngineClock: engine time as one member reads it, to stamp entries with.
// It goes on from the last entry that another leader stamped, by this host's own clock; of the time
// that such an entry was on its way it counts nothing, so that engine time never runs ahead of real
// time from one entry to the next. Its own entries, still on their way to be committed, do not hold
// it up: or the more was written, the slower time would pass. Pure: the host's clock comes in.
#pragma once

#include "core/model/time.h"

namespace fettle::core {

class EngineClock {
 public:
  /// `local`: the host's clock now.
  explicit EngineClock(Time local) : local_(local) {}

  /// An entry was applied, or a snapshot taken over, and engine time is `engine_now` after it.
  /// `own`: this member stamped it, in the term in which it still leads.
  void applied(Time engine_now, Time local, bool own) {
    binds_ = own;
    if (own && engine_now <= read(local)) return;
    engine_ = engine_now;
    local_ = local;
  }
  /// Engine time by the host's clock `local`.
  Time read(Time local) const { return engine_ + (local - local_); }
  /// The newest entry is this member's own: no later one can be ahead of what it reads here. Before
  /// that another voter, which applied the last entry earlier, may be.
  bool binds() const { return binds_; }

 private:
  Time engine_;
  Time local_;
  bool binds_ = false;
};

}  // namespace fettle::core
