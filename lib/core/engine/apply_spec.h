// ApplySpec: a new revision of the spec, and what it changes for nodes and runs.
#pragma once

#include "core/state/applying.h"
#include "core/state/command.h"

namespace fettle::core {

/// Takes the revision, or answers why not: a base that moved, deletions without prune, a node that
/// Fettle holds isolated.
ClientAnswer apply_spec(Applying& ap, const command::ApplySpec& command);

/// `next` differs from the spec in force only in discovered nodes, so the revision stays.
void take_found_nodes(Applying& ap, Spec next);

/// Nodes that waited only for their traffic leave the spec.
void let_leavers_go(Applying& ap);

/// Forgets what was kept of services and nodes that left the spec, and of hosts that do not steer a
/// service any more.
void forget_what_left(Applying& ap);

}  // namespace fettle::core
