// Outage reports: members say that most requests of a service fail or stand still
// (detect/outage/outage_judge.h). No verdict has a part in it. update_outage() opens the incident.
#pragma once

#include <string>

#include "core/state/state.h"

namespace fettle::core {

/// OutageReport::advice of a live member; empty: none has any.
std::string reported_outage_advice(const State& state, const std::string& service);

/// The commonest error of users in the outage, or in the losses of a part; empty: none is known.
std::string reported_outage_error(const State& state, const std::string& service);
std::string reported_loss_error(const State& state, const ServicePart& losing);

/// The nodes that clients reach without the load balancer, in words; empty: none.
std::string reported_bypass(const State& state, const std::string& service);

/// What users suffer, as a clause; empty: no outage is reported. The host of one load balancer
/// decides alone. Without a load balancer it takes most of the members that probe the service.
std::string reported_outage(const State& state, const std::string& service);

/// How long a reported outage had lasted when it was found; zero: none is reported.
Duration reported_outage_age(const State& state, const std::string& service);

/// How long ago the last failure was, of an outage that has just lapsed. Zero: none has.
Duration reported_lapse(const State& state, const std::string& service);

/// The load balancer does not run.
bool is_balancer_down(const State& state, const DirectorView& view);

/// For views: the reported outage, or that every load balancer of the service is down.
std::string shown_outage(const State& state, const std::string& service);

/// The verdict that views and metrics show: `down` during shown_outage(), and never `healthy` while
/// no load balancer responds.
Verdict shown_verdict(const State& state, const std::string& service);

}  // namespace fettle::core
