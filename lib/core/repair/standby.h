// Standbys: a spare node is an ordinary server that Fettle keeps out of traffic, warm. It takes the
// place of an active node that fails: before that one leaves, if it still answers something. What
// happens then to the node that failed is the service's `failback`. Steps of apply().
//
// It also takes over on purpose, whatever `failback` says, and then `stands_for` the node:
//   under maintenance    the node keeps its role, and returns when the work ends
//   `service.promote`    the node becomes the standby, until a step or an operator restores it
#pragma once

#include <optional>
#include <string>

#include "core/repair/limits.h"
#include "core/state/applying.h"
#include "core/state/hold.h"

namespace fettle::core {

/// Two engines that crash within this time on living hosts: one request may be killing them.
inline constexpr Duration kCrashTogether = std::chrono::seconds(30);
/// A sick node that still answers waits so long for the standby to take over.
inline constexpr Duration kTakesOverWithin = std::chrono::seconds(10);

/// The playbook that command::RunPlaybook names for `fettle switch`.
inline constexpr const char* kOperatorSwitch = "operator-switch";

/// The standby is warm: healthy, and its canary has passed if it has one.
bool is_warm(const State& state, const std::string& standby);

/// The node whose place the standby is to take now; nothing: it stands by.
std::optional<std::string> place_for(const State& state, const std::string& standby);
/// The standby that is to take the node's place now.
std::optional<std::string> standby_for(const State& state, const std::string& node);

/// The standby that serves in the node's place until that one is well again; nothing: none does.
std::optional<std::string> stands_in_for(const State& state, const std::string& node);

/// Why no standby may take over now: it might only be the next to crash.
std::optional<Hold> crash_hold(const State& state, const std::string& service);

/// Why the node, healthy, leaves its place to the standby that took it: `failback: manual`. Only
/// while it is not needed.
std::optional<Hold> failback_hold(const State& state, const std::string& node);

/// Whoever is to serve in the standby's place comes into traffic before it leaves.
std::optional<Hold> place_hold(const State& state, const std::string& standby);

/// Why no standby can take the place of the node that a step or an operator names.
std::optional<std::string> why_no_standby(const State& state, const std::string& node);

/// The run has put the standby into traffic.
void took_over(Applying& ap, const std::string& standby, const Run& run);
/// If the node's traffic was switched away, it is active again, and so returns once it is healthy.
void reclaim_place(Applying& ap, const std::string& node);
/// A standby that stands in for a node until that one serves again stands by once more.
void stand_down(Applying& ap, const std::string& standby);

}  // namespace fettle::core
