// Recovery: what is left when a majority of the voters is lost for good. It makes this host's copy
// of the group's state, or a saved one, into a group of one under the next generation. A person's
// deliberate act, on a stopped member (docs/operate/recovery.md); whatever the lost majority had
// acknowledged and this copy does not hold is gone.
#pragma once

#include <string>

#include "base/result.h"
#include "daemon/member.h"

namespace fettle::daemon {

struct RecoveryOrder {
  std::string cluster;        // must be the member file's, so that nobody recovers the wrong one
  std::string snapshot_file;  // take this state instead of the data directory's; empty: do not
  bool no_holders = false;    // nobody holds a lease of the lost group any more
  std::uint64_t after_generation = 0;  // that the lost group had reached, if a person says so
};

/// Answers what it did, as sentences. Refused, Invalid or Conflict: nothing changed.
Result<std::string> recover_alone(const MemberFiles& files, const RecoveryOrder& order);

}  // namespace fettle::daemon
