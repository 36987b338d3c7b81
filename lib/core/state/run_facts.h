// RunFacts: simple queries on a run that the rules of several folders share. Pure.
#pragma once

#include <optional>
#include <string>

#include "core/state/state.h"

namespace fettle::core {

/// A host that has not answered this long after its deadline is out of reach; it enforces the
/// deadline itself, so by then it does not act any more.
inline constexpr Duration kTaskMargin = std::chrono::seconds(2);

/// The run's step takes capacity now: it has begun, or a person has been promised it, and its end
/// is not known. Planned work that waits for the limits takes none.
bool takes_capacity(const Run& run);

/// More than moving traffic, telling and waiting.
bool repairs(const Meaning& means);

/// When a run with a repair among its steps succeeded; zero: it is not such a run.
Time repaired_at(const Run& run);

/// The planned work (`fettle restart`, or a playbook that a person started while all was well) that
/// has stopped the node or taken it out; 0: none has.
RunId planned_work_at(const State& state, const std::string& node);

/// The fault is such work, which goes on.
bool is_planned_work(const State& state, const Incident& incident);

/// True if no host's part of the current attempt is open (also before the first attempt).
bool attempt_is_closed(const Run& run);

/// When the run must have ended; kNever while it is being cancelled.
Time end_of(const Run& run);

/// When the run falls due while an attempt of it is open; nothing: none is.
std::optional<Time> acts_until(const Run& run);

}  // namespace fettle::core
