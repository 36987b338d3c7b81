// The words of a page: what is wrong, what Fettle did about it, who still serves, what to do. In
// plain English, for somebody who was asleep a minute ago. Pure.
#pragma once

#include <set>
#include <string>
#include <vector>

#include "core/state/state.h"
#include "core/state/time_words.h"

namespace fettle::core {

/// Critical while users get errors or fewer than half of a service's nodes serve.
Severity severity_of(const State& state, const std::set<IncidentId>& page);

/// What the page says while something on it is open. A playbook's own text takes its place if the
/// page tells of one node alone.
std::string firing_text(const State& state, const std::set<IncidentId>& page);

/// What it says in the end: what was wrong, from when to when.
std::string resolved_text(const State& state, const std::set<IncidentId>& page);

/// That a person keeps these nodes out of traffic.
std::string reminder_text(const State& state, const std::vector<std::string>& nodes);

}  // namespace fettle::core
