// The text of alerts at engine level 1, which hashes its sentences. No byte of it may change, or
// the stored logs of that release would not replay. Later levels use paging/page_text.h. Pure.
#pragma once

#include <set>
#include <string>
#include <vector>

#include "core/state/state.h"

namespace fettle::core::level1 {

std::string firing_text(const State& state, const std::set<IncidentId>& page);
std::string resolved_text(const State& state, const std::set<IncidentId>& page);
std::string reminder_text(const State& state, const std::vector<std::string>& nodes);

}  // namespace fettle::core::level1
