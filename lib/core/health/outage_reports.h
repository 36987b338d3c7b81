// Outage reports: members say that most requests of a service fail or stand still
// (detect/outage/outage_judge.h). No verdict has a part in it. update_outage() opens the incident.
#pragma once

#include <string>

#include "core/state/state.h"

namespace fettle::core {

/// The report's key in MemberFacts::lacks. A member's facts travel in its hello, which can get no
/// new field.
inline std::string outage_key(const std::string& service) { return "outage/" + service; }

/// What users suffer, as a clause; empty: no outage is reported. The host of one load balancer
/// decides alone. Without a load balancer it takes most of the members that probe the service.
std::string reported_outage(const State& state, const std::string& service);

/// An operator has silenced each active node, or is at work on it.
bool is_outage_expected(const State& state, const std::string& service);

/// The verdict that views and metrics show: `down` while an outage is reported.
Verdict shown_verdict(const State& state, const std::string& service);

}  // namespace fettle::core
