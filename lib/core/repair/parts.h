// Parts: a node may run on several machines, as the ranks of a tensor-parallel group do. They share
// one fate: none of them serves without the others. So a step that is for the node's own unit is
// done to each part, one after the other; a restart in three rounds: may each part be restarted?
// All are stopped. All are started, and none waits for another's health. From kGateParts on, a part
// that ends before the node is healthy is started again alone, once.
//
// Once a part was asked to stop, the step owes the start of all. No limit, freeze or cancel holds
// that up, and a host that is away is waited for. A step that gives up all the same leaves the node
// `halted`: the next restart finishes what this one began.
#pragma once

#include <optional>
#include <string>
#include <vector>

#include "core/repair/traffic.h"
#include "core/state/applying.h"
#include "core/state/hold.h"

namespace fettle::core {

/// So long a part may take to say whether it would be restarted.
inline constexpr Duration kCheckWithin = std::chrono::minutes(1);
/// A host that is away is asked again after this time.
inline constexpr Duration kPartAgain = std::chrono::seconds(10);
/// What was stopped is tried for so long at least.
inline constexpr Duration kStartsWithin = std::chrono::minutes(10);

/// Where the node runs, and as what; one entry if it has no parts of its own.
std::vector<PartSpec> parts_of(const NodeSpec& node);
/// A part of the node runs on that member's machine.
bool runs_on(const NodeSpec& node, const std::string& host);
/// Who stops one of these stops the node too.
bool runs_as(const NodeSpec& node, const std::vector<PartSpec>& parts);

/// What the step does to the parts of the node, in order; none: it acts on one host only.
std::vector<PartAct> acts_on(const State& state, const NodeSpec& node, const StepSpec& step);
/// The act that is next, or null.
const PartAct* part_act(const StepProgress& step);
/// How long its attempt may take.
Duration act_length(const StepProgress& step, const Options& input, Time now);

/// Parts are stopped, and the run's step owes their start.
bool is_halfway(const Run& run);
/// The next attempt begins: from the first stop on, the starts are owed.
void part_begins(Applying& ap, StepProgress& step);
/// Adds what the part's host must know beyond the input of a whole node.
void add_part_input(const State& state, const StepProgress& step, Options& input);
/// Takes in a host's result for the step's part. True: it has ended, and gets its second start.
bool part_finished(Applying& ap, Run& run, const TaskResult& result);
/// An attempt has ended, or could not begin. True: the step goes on, at its `next_attempt`.
bool part_goes_on(Applying& ap, Run& run, AttemptEnd& end);
/// The step has ended so: has Fettle stopped the node's unit, and not started it?
void settle_halted(State& state, const Run& run, const AttemptEnd& end);
/// For a step that waits for health. True: a part has ended since the step before started it, so
/// the run has gone back to that step for its second start.
bool start_ended_part_again(Applying& ap, Run& run);

/// The built-in restart leaves the parts' own supervisors a moment to make the node serve again.
std::optional<Hold> supervisors_hold(const State& state, const std::string& name);

}  // namespace fettle::core
