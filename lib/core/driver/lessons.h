// Lessons: what would have helped in an incident, by what the spec, the hosts and the incident
// itself show. For the report that people write afterwards. Pure.
#pragma once

#include <string>
#include <vector>

#include "core/state/state.h"

namespace fettle::core {

/// Sentences, what matters most first; none: nothing is known that would have helped.
std::vector<std::string> lessons(const State& state, const Incident& incident);

}  // namespace fettle::core
