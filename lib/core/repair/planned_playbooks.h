// A cooperative playbook stops a node that still serves as `fettle restart` does: Fettle adds the
// drain and the return, the run is planned work, and an only node is restarted in place.
#pragma once

#include "core/repair/runs.h"

namespace fettle::core {

/// A run of the playbook at this node would be such a run.
bool gets_planned(const State& state, const std::string& name, const PlaybookSpec& playbook);
/// Makes the order such a run, if its playbook and its node call for one.
void plan_if_serving(const State& state, RunOrder& order);

/// Cancels such a run before its stop, if that is no longer needed or allowed.
void withdraw_planned_playbooks(Applying& ap, const std::string& name);

/// After any run: a serving node that Fettle drained unasked returns also during a freeze.
void note_owed_returns(State& state, const Run& run);

/// After a cooperative run that has succeeded: the nodes that it leaves stopped stay so.
void hold_stops(State& state, const Run& run);

}  // namespace fettle::core
