// Lays out the situation of an alert's one node: the fault, what happens next, and where its log
// is. The incident's node must be in the state. Pure.
#pragma once

#include <string>
#include <vector>

#include "core/paging/alert_text.h"
#include "core/paging/situation/cause_text.h"
#include "core/state/state.h"

namespace fettle::core {

/// `chat-a is down and out of traffic: connection refused.` `outage`: no node of the service
/// serves, so it does not matter which gets the traffic.
std::vector<AlertPart> fault_parts(const State& state, const Incident& incident, bool outage,
                                   AdviceIs advice);

/// `Fettle restarts it at 11:04:20 UTC.`, and where its log is. `alone`: nothing in the alert needs
/// an operator.
std::vector<AlertPart> next_parts(const State& state, const Incident& incident, bool alone);

/// The host and the command for the node's log, or else its address. `previous`: of the start
/// before.
std::string log_sentence(const State& state, const NodeSpec& spec, bool previous);

/// Why the incident was resolved. An only node has its service's name.
std::string ending_sentence(const State& state, const Incident& incident);

}  // namespace fettle::core
