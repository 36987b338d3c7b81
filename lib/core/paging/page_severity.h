// The severity of an alert. Unlike its text, this is a rule of the replicated engine. Pure.
#pragma once

#include <set>

#include "core/state/state.h"

namespace fettle::core {

/// Critical while users get errors or fewer than half of a service's nodes serve.
Severity severity_of(const State& state, const std::set<IncidentId>& page);

}  // namespace fettle::core
