// Settle: what an entry has changed is weighed until nothing more comes of it; then people are
// told. If more nodes of a service ask for a decision than one entry may weigh, they are taken in
// turns, entry by entry, so that a mass outage keeps no voter busy for long.
#pragma once

#include "core/state/applying.h"

namespace fettle::core {

void settle(Applying& ap);

/// Nodes still wait for their turn: the next entry is wanted at once.
bool is_unsettled(const State& state);

/// Nothing has changed: the entry is only there for those that wait for their turn.
void take_turns_on(Applying& ap);

}  // namespace fettle::core
