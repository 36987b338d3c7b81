// Incidents: one open incident a node, and one a service while nobody of it answers. An incident
// opens with a verdict, gathers votes and runs, and is resolved when the node is healthy and in
// service again; a node that fails again soon after continues it. The only place that opens or
// resolves one. Who is told of it, and when: core/paging/pages.h.
#pragma once

#include <string>

#include "core/state/applying.h"

namespace fettle::core {

/// A node that fails before it has served for this long continues its incident; for twice the time
/// that it took to start if that is longer.
inline constexpr Duration kCalm = std::chrono::minutes(10);

/// The verdict of `node` has just changed (it was `before`): opens, continues or updates its
/// incident.
void verdict_changed(Applying& ap, const std::string& node, Verdict before);
/// The verdict stays bad, and the node's host has named its cause (NodeState::fault).
void fault_changed(Applying& ap, const std::string& name);

/// A node that `fettle restart` has taken out is down without an incident. It gets one if it is
/// still down when that run pauses or lets it go. `run_ends`: the run is just about to end.
void open_after_restart(Applying& ap, const std::string& name, bool run_ends);

/// The node is healthy after a planned stop, and Fettle has not put it back into traffic in time.
void open_late_return(Applying& ap, const std::string& name);

/// Resolves the node's incident if the node is healthy and nothing of Fettle keeps it out.
void resolve_if_over(Applying& ap, const std::string& node);

/// Keeps what explains the incident; the oldest that has any loses it. `part`: which one of
/// the node it tells of, if that has several.
void keep_evidence(State& state, IncidentId id, const std::string& part, const Options& found);

/// Users lost more at the node: its open incident counts it.
void count_losses(Applying& ap, const std::string& node, const Losses& more);

/// Resolves it, if there is one, because the spec changed or a person says so.
void resolve_at_once(Applying& ap, const std::string& node, const std::string& why);

/// Opens or resolves the incident that nobody of the service answers: by the verdicts, or by a
/// report that most of its requests fail (health/outage_reports.h).
void update_outage(Applying& ap, const std::string& service);

/// The open incident that nobody of the service answers, or null.
Incident* open_outage(State& state, const std::string& service);
/// It is the newest incident that nobody of its service answers.
bool is_outage(const State& state, const Incident& incident);

/// Resolves what is open of services that left the spec.
void resolve_of_removed_services(Applying& ap);

/// An open incident with a new id, not yet told as an event; `node` may be empty.
Incident& new_incident(Applying& ap, const std::string& service, const std::string& node);
/// Resolves it; a fault of the same within `calm` continues it.
void end_incident(Applying& ap, Incident& incident, const std::string& why, Duration calm,
                  Duration ended_ago = Duration{0});

/// If it is resolved, no fault continues it any more.
void end_for_good(State& state, std::optional<IncidentId> id);

/// The node comes to another service, and its open incident with it. A resolved one was counted
/// where it happened: it stays there, and the next fault is a new one.
void move_incident(State& state, const NodeState& node, const std::string& service);

/// An open run has begun to restart the node.
bool is_being_restarted(const State& state, const std::string& name);

}  // namespace fettle::core
