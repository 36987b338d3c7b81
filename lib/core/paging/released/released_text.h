// The text of alerts at engine levels 1 and 2. Level 1 hashes its sentences, and the replay of any
// stored log must show the alerts that were really sent. So no byte of it may change. Later levels
// use paging/page_text.h. Pure.
#pragma once

#include <set>
#include <string>
#include <vector>

#include "core/state/state.h"

namespace fettle::core::released {

std::string firing_text(const State& state, const std::set<IncidentId>& page);
std::string resolved_text(const State& state, const std::set<IncidentId>& page);
std::string reminder_text(const State& state, const std::vector<std::string>& nodes);

}  // namespace fettle::core::released
