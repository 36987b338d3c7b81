// Discovery: the nodes of a service with `discover` follow its source, which is the replicas that
// a host reports, or the servers that its load balancers show. They stand in State::spec like any
// other node. A node that the source no longer lists leaves, unless it had failed: that one stays
// until it is healthy or an operator resolves its incident. An empty or failed answer removes
// nothing. Steps of apply().
#pragma once

#include <map>
#include <optional>
#include <string>

#include "core/state/applying.h"
#include "core/state/command.h"

namespace fettle::core {

/// The replicas of the report that the log does not hold yet: what a leader proposes.
std::map<std::string, Replicas> new_replicas(const State& state,
                                             const command::ReportDirectors& report);
void take_replicas(Applying& ap, const command::ReportDirectors& report);

/// `next`, in which each service has the nodes that the same source has given it in `before`.
Spec with_found_nodes(const Spec& before, Spec next);

/// Brings the touched services up to date with their sources.
void follow_sources(Applying& ap);

/// If the incident is about a node that has vanished from its source, the node leaves. Else
/// nothing.
std::optional<ClientAnswer> resolve_vanished(Applying& ap, const command::Resolve& command);

}  // namespace fettle::core
