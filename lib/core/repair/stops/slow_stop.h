// The time that a unit gets to stop. Without a `kill_after` in a task, the host takes the unit's
// own timeout (core/act/unit_work.h), which the cluster does not know. Below kGateSlowStops, none
// of these functions changes anything.
#pragma once

#include <string>

#include "core/state/applying.h"

namespace fettle::core {

inline constexpr Duration kSlowStopAlertsAfter = std::chrono::minutes(5);
/// How long `fettle stop`, and the stop of a part, wait for such a unit. Nothing is killed then.
inline constexpr Duration kSlowStopWithin = std::chrono::minutes(15);

/// Completes the input of the run's step. A `kill_after` that was written stays. Otherwise only a
/// confirmed hang of the node that runs as `unit` gets one.
void choose_kill_after(const State& state, const Run& run, const std::string& unit, Options& input);
/// How long an attempt of the run's step may take with this input.
Duration attempt_length(const State& state, const Run& run, const Options& input);

/// For StepProgress::slow_stop_at of an attempt that begins. kNever: it stops no unit.
Time slow_stop_due(const State& state, const Run& run);
/// The open attempt has not got past its stop. False also where that is not known.
bool still_stops(const State& state, const Run& run);

}  // namespace fettle::core
