// The smallest repair first: where only one model's runner hangs, the first attempt of the built-in
// restart ends that runner, and the second restarts the node. Each passes the guards of a restart.
// Pure.
#pragma once

#include <string>

#include "core/state/state.h"

namespace fettle::core {

/// Gives the node's built-in restart that first attempt, if it applies.
void try_runner_first(const State& state, const std::string& name, PlaybookSpec& restart);
/// Of the attempt of `step` that begins now: a later one restarts the node.
void adapt_runner_attempt(const StepProgress& step, Options& input);
/// The run ends a runner, or has done so, and has not gone on to a restart.
bool ends_only_runner(const State& state, const Run& run);
/// The node's other models serve, so the requests there must not be ended for its hang.
bool spares_other_models(const State& state, const std::string& name);

}  // namespace fettle::core
