// Outages: what may keep the cluster from opening an outage, and for how long; and the warnings
// for lesser losses. update_outage() has the incident itself.
#pragma once

#include <string>

#include "core/state/applying.h"

namespace fettle::core {

/// The only thing that turns the watch off: an operator has silenced each active node, or is at
/// work on it. `none_serves`: no node gets traffic and responds, which is told unless the service
/// is in maintenance or has an intended stop.
bool is_watch_off(const State& state, const std::string& service, bool none_serves);

/// How long the node's start usually takes, or may take if none was watched.
Duration usual_start(const State& state, const std::string& node);

/// The service's only node is down because its owner or a boot stops or starts it
/// (health/planned_stops.h). That is downtime, but an outage only once users fail or the gap ends.
bool is_owners_gap(const State& state, const std::string& service);

/// Notes when planned work or its owner stops the service's only node, and when that is over.
void follow_planned_gap(State& state, const std::string& service);
/// When that gap exceeds the usual start by a minute; kNever: there is none. An owner's gap gets
/// the time of a start only behind the gateway, which reports the users that wait meanwhile.
Time planned_gap_ends(const State& state, const std::string& service);

/// Opens and closes the warnings that hosts report, and keeps users' error in each incident.
void update_losses(Applying& ap, const std::string& service);
/// The incident is such a warning. Its losses have lasted already, so it waits for no `warn_after`.
bool is_loss_warning(const State& state, const Incident& incident);

}  // namespace fettle::core
