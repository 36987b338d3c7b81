// The sentences of an alert about its one node: the fault, where the node runs, and what happens
// next. The incident's node must be in the state. Pure.
#pragma once

#include <string>
#include <vector>

#include "core/paging/alert_text.h"
#include "core/state/state.h"

namespace fettle::core {

/// The node is down, and users' requests still go there.
bool fails_users(const State& state, const std::string& name);

/// `chat-a is down and out of traffic: connection refused.` `outage`: no node of the service
/// serves, so it does not matter which gets the traffic.
std::vector<AlertPart> fault_parts(const State& state, const Incident& incident, bool outage);

/// `chat-a runs as vllm.service on gpu1. Fettle restarts it at 11:04:20 UTC.` `alone`: the alert
/// has nothing else that needs an operator.
std::vector<AlertPart> next_parts(const State& state, const Incident& incident, bool alone);

}  // namespace fettle::core
