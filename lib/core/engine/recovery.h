// Recovery: a recovered group holds a state of the past. Time has passed since, and after a copy
// was made the lost group went on to act. These steps keep the new group from repeating that past.
#pragma once

#include <string>

#include "core/state/applying.h"

namespace fettle::core {

/// Engine time stood still until `wall`. Freezes, silences, windows and a person's `--for` end as
/// if it had not.
void catch_up_with(State& state, WallTime wall);

/// The group had other voters, so it may have gone on without `survivor`. No survivor can know that
/// it did not: its state is then treated as a copy.
bool may_be_behind(const State& state, const std::string& survivor);

/// Ends the runs and the drill that are open in a copy, and pauses its rollouts. No act follows
/// from the copy's verdicts before the nodes have been looked at again.
void end_work_of_copy(Applying& ap);

}  // namespace fettle::core
