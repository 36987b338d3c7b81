// What people are told of a node's directors: one that does not send to a healthy node, one that
// sends to another address than the spec names, an agent check that changes what Fettle sets. Each
// is one incident of the service `fettle`, closed when it is over. Steps of apply().
#pragma once

#include <string>
#include <vector>

#include "core/state/applying.h"

namespace fettle::core {

/// A healthy node without traffic is told of after this: HAProxy's own check takes a moment to see
/// that the node is back.
inline constexpr Duration kUnsentAfter = std::chrono::seconds(10);
/// How often an agent check may undo what Fettle set before people are told.
inline constexpr std::uint32_t kUndoneMax = 2;

/// The host's newest view of the service's director; null if it has none, or could not look.
const DirectorView* readable_view(const State& state, const std::string& host,
                                  const std::string& service);
/// What the host last saw at the node's director, if it looked after the node's last traffic act
/// and could look; else null.
const DirectorView* fresh_view(const State& state, const std::string& host, const NodeState& node);

/// Opens or closes the node's incidents by what the directors of its service, on `hosts`, show now.
void tell_of_directors(Applying& ap, const ServiceSpec& service,
                       const std::vector<std::string>& hosts, const std::string& node);
/// An agent check put a node back that Fettle holds out.
void tell_undone(Applying& ap, const std::string& node, const std::string& host);
/// When a director that does not send becomes an incident (kNever: none will).
Time unsent_due(const State& state, const std::string& name, const NodeState& node);

}  // namespace fettle::core
