// `fettle stop` and `fettle start`. A stop is a planned run that drains a node and stops its unit.
// It is an intended stop (intended_stop.h), so there is no incident until the next start has
// failed. NodeState::stop lasts until Fettle starts the node, or until it serves after a start by
// hand. What the host's boot has started is stopped again, once. Steps of apply().
#pragma once

#include <string>

#include "core/state/applying.h"
#include "core/state/command.h"

namespace fettle::core {

ClientAnswer stop_nodes(Applying& ap, const command::Stop& command);
/// Its answer has no run if the nodes run already.
ClientAnswer start_nodes(Applying& ap, const command::Start& command);

/// The run is about to end in that state.
void finish_operator_stop(Applying& ap, const Run& run, RunState state);
/// Before the node is weighed: ends or repeats its stop when that is due.
void continue_operator_stop(Applying& ap, const std::string& name);
/// When time alone ends the node's stop; kNever: it does not.
Time operator_stop_due(const State& state, const std::string& name);

/// It has nodes, and `fettle stop` has begun to take each of them out.
bool is_service_stopped(const State& state, const ServiceSpec& service);
/// `stopped by ann at 11:02 UTC until 12:02 UTC: a new driver`. Only with NodeState::stop.
std::string operator_stop_in_words(const State& state, const NodeState& node);

}  // namespace fettle::core
