// Starts: follows each start of a node, whoever made it, from its hosts' reports. It learns how
// long a good start takes, and notes harm that comes with a restart. Steps of apply(); they do
// nothing below kGateKeepTrying.
//
// The node's hosts decide whether a start hangs (detect/activity/start_activity.h). The cluster
// sets their limits, because it knows the health probes, the other nodes, and what happened before
// a reboot. A start is hung once all of its hosts say so.
#pragma once

#include <optional>
#include <string>

#include "core/state/applying.h"

namespace fettle::core {

/// Updates NodeState::start, just before the node gets `verdict`.
void follow_start(Applying& ap, const ServiceSpec& service, const std::string& name,
                  Verdict verdict);
/// When the node's verdict must be evaluated again, because its start then counts as hung.
inline Time start_due(const NodeState& node) {
  return node.start.hangs ? kNever : node.start.hangs_at;
}

/// The node's process lives and has not served yet, and its health probes fail.
bool is_loading(const NodeState& node);
/// The node is loading, and idle processes would confirm that its start hangs.
bool start_may_hang(const State& state, const NodeState& node);
/// The node's process began after `time`, and has served. So its start explains no later failure.
inline bool has_served_since(const NodeState& node, Time time) {
  return node.start.served && node.start.began >= time;
}
/// StartLimits::stall at this node, if nothing has changed since its last good start.
Duration spinning_start_limit(const NodeStart& start);
/// HangSettings::start for the node's hosts.
std::optional<StartLimits> start_limits_of(const State& state, const NodeSpec& spec);
/// Until when a start that has outlasted the default `start_period` is spared, because it has gone
/// on loading. A time in the past: it is not.
Time start_outlasts_until(const State& state, const NodeState& node);
/// A host that can see the node's process reports that it has ended, and has no successor.
bool has_no_process(const NodeState& node);
/// A host sees no process of the node, and its runtime says that one has ended by itself. That is
/// also true for the first kPlannedGrace of a successor that the host cannot see.
bool runtime_reports_exit(const State& state, const NodeState& node);
/// The node has no process, and something else accepts connections at the port that it owned.
bool is_port_taken(const NodeState& node);

/// The node is down, and its host is to follow its start and its port closely. The host learns that
/// from CanaryHints::must_prove, also at a service without a canary.
bool needs_start_reports(const NodeState& node);

/// Lets the starts go on that wait for the node's GPUs.
void end_gpu_turn(Applying& ap, NodeState& node);

/// Counts `harm` against the node's built-in restart, if one is under way.
void note_start_harm(Applying& ap, const std::string& name, StartHarm harm);
/// The node has just failed. That counts against the restarts under way on its hosts.
void blame_starting_neighbours(Applying& ap, const std::string& name);

}  // namespace fettle::core
