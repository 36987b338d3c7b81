// The profile `triggers`: drawn playbooks with schedules, log lines and conditions meet freezes,
// maintenance, crashes, missing models and an operator's restarts. It runs on core::VirtualGroup
// with the real TriggerJudge. Each stop is checked against the simulator's own record of who
// ordered its run, of what the operator has said, and of which engines serve.
#pragma once

#include <cstdint>

#include "tests/sim/counts.h"

namespace fettle::sim::triggers {

/// `level`: of the engine. The checks are the same for each, so they find the faults of level 5.
Outcome run_seed(std::uint64_t seed, std::uint32_t level, bool tracing);

}  // namespace fettle::sim::triggers
