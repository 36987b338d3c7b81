// Outage reports: members say that most requests of a service fail or stand still
// (detect/outage/outage_judge.h). No verdict has a part in it. update_outage() opens the incident.
#pragma once

#include <string>

#include "core/state/state.h"

namespace fettle::core {

/// The report's key in MemberFacts::lacks. A member's facts travel in its hello, which can get no
/// new field.
inline std::string outage_key(const std::string& service) { return "outage/" + service; }
/// Beside it: for how many milliseconds the outage had lasted when the member found it.
inline std::string outage_age_key(const std::string& service) { return "outage-age/" + service; }

/// Beside it: sentences on why users wait, and what an operator can do.
inline std::string outage_advice_key(const std::string& service) {
  return "outage-advice/" + service;
}

/// Just after an outage has lapsed for lack of users: how many milliseconds ago its last
/// failure then was.
inline std::string outage_lapse_key(const std::string& service) {
  return "outage-lapse/" + service;
}

/// Those sentences; empty: no member has any.
std::string reported_outage_advice(const State& state, const std::string& service);

inline constexpr const char* kLossesKey = "losses/";
/// Followed by the name of a part of the service, if only that fails: the text of a warning.
inline std::string losses_key(const std::string& service) { return kLossesKey + service + "/"; }
/// Beside an outage's or a warning's key: the commonest error of users.
inline std::string user_error_key(const std::string& key) { return "user-error/" + key; }
/// The nodes that clients reach without the load balancer.
inline std::string bypass_key(const std::string& service) { return "bypass/" + service; }

/// What a live member reports under this key; empty: nothing.
std::string reported_fact(const State& state, const std::string& key);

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
