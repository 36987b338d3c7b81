// Backlog: the requests that pile up during a fault keep a node's probes waiting long after it
// serves again. So for kBacklogFor after a fault, successful responses count in the place of the
// probes that wait. That ends the node's start, its repair and its incident. An overload that lasts
// longer is judged like any other. Steps of apply(); they do nothing below kGateAssessment.
//
// Responses never stand in for a canary after a wrong result, for a rollout's new version, or at a
// node that is out of traffic.
#pragma once

#include <string>

#include "core/health/votes.h"
#include "core/state/state.h"

namespace fettle::core {

inline constexpr Duration kBacklogFor = std::chrono::minutes(30);

/// Updates NodeState::backlog_until, before the node is weighed.
void follow_backlog(const State& state, NodeState& node);
/// Updates NodeState::wrong_result, after the answers about the node have been counted.
void follow_wrong_result(const State& state, const ServiceSpec& service, NodeState& node);

/// Returns true if `answer` only says that the probes of `question` wait, and the node's successful
/// responses outweigh that.
bool responses_outweigh(const State& state, const std::string& name, const Question& question,
                        const Answer& answer);

}  // namespace fettle::core
