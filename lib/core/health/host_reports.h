// HostReports: what the members on a node's own hosts report of its process, GPUs and disks. They
// name facts of the kernel or a driver, so one of them is enough. Steps of apply().
//
// The default probes (model/host_probes.h) never hold a node back: without a report they count for
// nothing. A GPU's fault stands until its host reports the end, since that host may be rebooting.
// An exit lapses with the member that reported it, and the observers decide.
//
// A warning sign that a default probe finds, such as a full disk, changes no verdict: a degraded
// node would not return to traffic after its next restart. It is a trouble of its own.
#pragma once

#include <set>
#include <string>
#include <vector>

#include "core/health/votes.h"
#include "core/state/applying.h"

namespace fettle::core {

/// The hosts of the node that are members and are to probe it, whether they live or not.
std::vector<std::string> probing_hosts(const State& state, const ServiceSpec& service,
                                       const NodeSpec& node);
/// Adds the questions of the default probes on which a host has reported, or whose fault stands.
void add_host_questions(const State& state, const NodeState& node, std::set<Question>& questions);
/// A fault of its hardware stands, and a host that may have reported it is lost.
bool awaits_lost_host(const State& state, const ServiceSpec& service, const std::string& name);
/// What the answer of the node's hosts means for its verdict.
Answer weigh_warning(const State& state, const ServiceSpec& service, const NodeState& node,
                     const Question& question, Answer answer);

/// Sets NodeState::fault, for a verdict that rests on `question`. True: it has changed.
bool update_fault(const State& state, NodeState& node, const Question& question, Verdict verdict);
/// A fault of its hardware stands that no restart ends.
bool needs_more_than_restart(const NodeState& node);
/// The activity that the node's hosts report. Of several parts, one that works counts.
ActivityReport activity_of(const State& state, const NodeState& node);
/// Its host has confirmed a hang (detect/activity/assess.h).
bool has_idle_processes(const NodeState& node);

/// Opens or closes the trouble for the node's warning sign. If most of three or more hosts of its
/// service have one, they are one trouble.
void update_host_warnings(Applying& ap, const std::string& name);

}  // namespace fettle::core
