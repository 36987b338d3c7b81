// DrillScore: what a drill shows, beside what was expected of it. Pure, but for take_score().
#pragma once

#include <string>
#include <vector>

#include "core/state/state.h"

namespace fettle::core {

/// Keeps what is known by now of the fault and its end.
void take_score(State& state, Drill& drill);

/// As the drill ends its fault: a repair should have ended it, and none has. Nothing repairs a
/// stopped unit, a firewall rule or load, so those faults are the drill's to end.
bool is_unrepaired(const State& state, const Drill& drill);

/// The node is healthy, and in traffic or a standby.
bool is_well_again(const State& state, const std::string& node);

/// What was not as expected, each as a clause; empty: everything was.
std::vector<std::string> what_was_missed(const Drill& drill);

/// The playbooks of files that acted on the fault.
std::vector<std::string> playbooks_of(const State& state, const Drill& drill);

}  // namespace fettle::core
