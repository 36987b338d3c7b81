// Unwatched units: a unit of `setup --in-place` runs without Fettle if Fettle could not take its
// address at its start. Its engine then is not at the node's address, so no probe says anything
// about it. The host reports such a unit as a HostProblem, and its node is in maintenance for
// as long. Steps of apply().
#pragma once

#include <string>

#include "core/state/applying.h"

namespace fettle::core {

/// On the unit's host: a file UNIT.unwatched there has the cause, in sentences.
inline constexpr const char* kUnitStartsFolder = "/run/fettle-units";
inline constexpr const char* kUnwatchedEnding = ".unwatched";

/// What the node's host says of that. Null: the node is watched.
const std::string* why_unwatched(const State& state, const NodeSpec& node);

/// Begins and ends the maintenance of such nodes. It leaves an operator's maintenance alone.
void follow_unwatched_units(Applying& ap);

}  // namespace fettle::core
