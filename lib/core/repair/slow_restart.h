// The one planned restart of a node that still responds, but far too slowly, from the CPU, only
// with 503, or not for one of its models. The node's host has the evidence and asks for it
// (MemberReport::restarts). It runs as `fettle restart` does, with the same limits. Steps of
// apply().
#pragma once

#include <string>

#include "core/state/applying.h"

namespace fettle::core {

/// Before the node's runs go on: cancels such a restart if it has stopped nothing yet, and is no
/// longer needed or allowed. It then does not count.
void withdraw_slow_restart(Applying& ap, const std::string& node);
/// After the node is weighed: begins one if it is due.
void consider_slow_restart(Applying& ap, const std::string& node);

bool is_slow_restart(const State& state, const Run& run);
/// The node's host asks for a restart because of a dead model. That model's requests never end, so
/// the restart awaits no idle moment. The host withdraws its request while other work runs.
bool has_dead_model(const State& state, const std::string& node);

/// What becomes of the node of a service at which a dead model is suspected or confirmed.
struct DeadModelOutlook {
  std::string text;  // sentences; empty: there is no such node
  bool restarts = false;
};
DeadModelOutlook dead_model_outlook(const State& state, const std::string& service);

/// Whether Fettle restarts a node that is slow.
struct SlowOutlook {
  std::string text;
  bool is_left_to_operator = false;
};
SlowOutlook slow_restart_outlook(const State& state, const std::string& node);
/// A member's warning in MemberReport::slow, with the outlook if it is about one node.
std::string slow_warning(const State& state, const ServicePart& slow, const std::string& text);
std::string end_of_slow_warning(const ServicePart& slow);

}  // namespace fettle::core
