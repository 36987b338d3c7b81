// The text of alerts at engine levels 3 to 6. The replay of a stored log must show the alerts that
// were really sent, so do not change it. Later levels use paging/page_text.h. Pure.
#pragma once

#include <set>
#include <string>
#include <vector>

#include "core/paging/alert_text.h"
#include "core/state/state.h"

namespace fettle::core::released {

AlertText short_firing_text(const State& state, const std::set<IncidentId>& page,
                            const std::string& preface);
AlertText short_resolved_text(const State& state, const std::set<IncidentId>& page, Time fired);

std::vector<AlertPart> short_fault_parts(const State& state, const Incident& incident, bool outage);
std::vector<AlertPart> short_next_parts(const State& state, const Incident& incident, bool alone);

}  // namespace fettle::core::released
