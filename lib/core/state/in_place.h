// The planned restart of a service's only node, which no other node can stand in for. It waits in
// traffic for an idle moment, and is out only from then until it serves again. Meanwhile the
// gateway holds requests, and nothing is an incident. These are the queries on it. Pure.
#pragma once

#include <string>

#include "core/state/state.h"

namespace fettle::core {

/// Its service has no other node, not even a standby. Never below kGateRestartInPlace.
bool is_only_node(const State& state, const std::string& node);
/// The run is a planned restart and no rollout, and this is an only node.
bool restarts_in_place(const State& state, const Run& run, const std::string& node);
/// Such a run is open, so load balancers must report whether requests run at the node.
bool awaits_restart_in_place(const State& state, const std::string& node);
/// Such a run has begun to take the node out or to stop it, and goes on.
bool is_restarting_in_place(const State& state, const std::string& node);
/// The same from the stop on, so not during a drain.
bool is_starting_in_place(const State& state, const std::string& node);
/// No node of the service serves because of such a run, or its only node is being put back.
bool is_gap_planned(const State& state, const std::string& service);
/// Each node of the service is in maintenance or has an intended stop, so none is meant to serve.
bool is_service_paused(const State& state, const std::string& service);
/// It is healthy. Or it is a degraded only node, which is better than none.
bool is_fit_to_return(const State& state, const std::string& node);

}  // namespace fettle::core
