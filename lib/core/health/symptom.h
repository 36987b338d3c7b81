// Symptom: what is wrong with a node, as a clause without the votes and the address that a
// verdict's reason has. Pure.
#pragma once

#include <string>

#include "core/state/state.h"

namespace fettle::core {

/// Of a node with a bad verdict: `connection refused`, `it responds slowly (probe `canary`)`.
std::string symptom_of(const State& state, const std::string& name);
/// As it was when the incident's reason was set. An incident from before kGateTrueReports, and one
/// of a service, has only that reason.
const std::string& symptom_of(const Incident& incident);

}  // namespace fettle::core
