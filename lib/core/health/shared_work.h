// Shared work: each load balancer's host reports what its users do at a node (model/work_facts.h),
// and the other members that probe the node get that with their watch. The cluster only passes it
// on; they enter it in their own record of the node.
#pragma once

#include <string>

#include "core/state/state.h"

namespace fettle::core {

/// What the service's load balancer on `host` last showed. Null: that host is not heard.
const DirectorView* live_view(const State& state, const std::string& host,
                              const std::string& service);

/// Whether anybody but a second load balancer needs more than the failures: a host that judges the
/// service's nodes by their work, or a playbook that reads their requests.
bool needs_use_of_nodes(const State& state, const ServiceSpec& service);

/// The part of a report from `host` that is worth a log entry, within its bounds.
SharedWork needed_work(const State& state, const NodeState& node, const std::string& host,
                       bool needs_use, SharedWork work);

/// Whether `view` changes what the servers `before` it have shared.
bool shares_other_work(const std::map<std::string, ServerView>& before, const DirectorView& view);

/// Watch::elsewhere of `member`. `balancers`: director_hosts() of the node's service.
SharedWorkByHost work_elsewhere(const State& state, const std::vector<std::string>& balancers,
                                const std::string& node, const std::string& member);

/// DirectorWatch::losses_elsewhere of `member`.
SharedLossesByHost losses_elsewhere(const State& state, const ServiceSpec& service,
                                    const std::string& member);

}  // namespace fettle::core
