// Planned stops: what an operator stops, pauses, restarts or deploys is no fault. The node's host
// gives the sign (detect/stop_judge.h). Such a node has a bad verdict and leaves traffic, but has
// no incident, so nothing counts, repairs or alerts it. Steps of apply().
//
// The stop lasts until the node is healthy. It becomes an ordinary fault if the new process ends by
// itself, has a fault that no start explains, or is not healthy within the start period. A fault
// that was there before stays one, and Fettle's own restarts and drills are no planned stops.
#pragma once

#include <optional>
#include <string>

#include "core/state/applying.h"
#include "core/state/hold.h"

namespace fettle::core {

/// Observers may find a node down this much before its host's sign arrives.
inline constexpr Duration kSignComesWithin = std::chrono::seconds(5);

/// Updates NodeState::planned_stop for the verdict that the node is about to get. `passed`: its
/// probes pass now, and not only as remembered. `is_replaced`: its hosts report a new process.
void update_planned_stop(Applying& ap, const ServiceSpec& service, const std::string& name,
                         Verdict verdict, bool passed, bool is_replaced);

/// The node's host has refused to restart it, because an operator had stopped it: the sign came
/// only after that restart had begun, as Podman's may. True: the fault has become a planned stop.
bool take_late_stop(Applying& ap, const std::string& name);

/// `stopped by an operator`, `starting after a pause`. Only if is_planned_stop().
std::string planned_stop_in_words(const NodeState& node);

/// What a script probe holds against a node that starts, from `; its probe`. Empty: the node does
/// not start, or fails for another reason.
std::string failing_script_in_words(const NodeState& node, std::uint32_t level);

/// No repair begins while the node's host may still learn that an operator stopped it.
std::optional<Hold> pending_sign_hold(const State& state, const NodeState& node);

/// A planned stop in the service began, went on to its start or ended less than kPlannedGrace
/// before `at`, or later. Or a host of its nodes may still be booting.
bool is_near_planned_stop(const State& state, const std::string& service, Time at);

/// `fettle restart` has it out of traffic and goes on, or its stop is intended. So a bad verdict is
/// expected.
bool is_in_planned_restart(const State& state, const std::string& name);

}  // namespace fettle::core
