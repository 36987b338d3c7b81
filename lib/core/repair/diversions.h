// Diversions: which of the nodes that load balancers' hosts suspect get no new requests. The hosts
// find and end each suspicion (detect/requests/). The group applies only the limits, freezes
// and operators' orders, and the hosts follow the result (DirectorWatch::diverted).
// In observe mode the same is decided, and only recorded (Diversion::observed). Steps of apply().
#pragma once

#include <optional>
#include <set>
#include <string>

#include "core/state/applying.h"
#include "core/state/hold.h"

namespace fettle::core {

/// A diversion for failures alerts after this time; one for waiting or slowness after `hang_after`.
inline constexpr Duration kDivertedAlertAfter = std::chrono::minutes(2);
/// After `fettle restore`, a node is not diverted for this long.
inline constexpr Duration kSparedFor = std::chrono::minutes(10);

/// Whether nodes of the service may be diverted at all.
bool diverts(const State& state, const ServiceSpec& service);
bool is_diverted(const State& state, const std::string& node);
/// Only a canary's finding holds for all load balancers: the path from one of them may be at fault.
bool is_diverted_at(const State& state, const std::string& node, const std::string& host);
/// Why a suspected node is not diverted. Nothing: it is diverted, or not suspected.
std::optional<Hold> why_not_diverted(const State& state, const std::string& node);

/// Begins and ends the diversions of a service. `news`: its nodes of which something is new.
void weigh_diversions(Applying& ap, const ServiceSpec& service, const std::set<std::string>& news);
/// Forgets nodes that have left the spec.
void forget_removed_diversions(Applying& ap);
/// Ends the node's diversion on an operator's order. False: it has none.
bool spare(Applying& ap, const std::string& node, const std::string& reason);
Time diversions_due(const State& state);

}  // namespace fettle::core
