// Maintenance: planned work on a node (`fettle maintain`). The node leaves traffic once the limits
// allow it. The work begins when its last answer has ended. The traffic returns by itself: once the
// node was down after it had left, and has been healthy for kWellFor; or when the time given for it
// is over. Nobody is paged meanwhile. So ends, too, an isolation that a person gave an end (`fettle
// isolate --for`). Steps of apply().
#pragma once

#include <string>

#include "core/state/applying.h"
#include "core/state/command.h"

namespace fettle::core {

inline constexpr Duration kWellFor = std::chrono::seconds(10);

ClientAnswer maintain(Applying& ap, const command::Maintain& command);

/// Ends the maintenance of a node whose service has no `traffic`. False: it is no such node.
bool end_unsteered_work(Applying& ap, const std::string& name, const std::string& why);

/// Forgets the node's planned work, if it has any, and changes nothing of its traffic.
void drop_work(Applying& ap, NodeState& node);

/// Takes what a person planned for the node on: begins it once the limits allow, and ends it.
void continue_maintenance(Applying& ap, const std::string& node);

/// When time alone takes it on (kNever: it does not).
Time maintenance_due(const NodeState& node);

/// It is out of traffic for planned work, no director has a request running there, and the runs
/// that were stopped for it have ended.
bool work_can_begin(const State& state, const std::string& node);

/// A host whose director cannot be asked: it may still send requests to the node.
std::optional<std::string> lost_director(const State& state, const std::string& node);

}  // namespace fettle::core
