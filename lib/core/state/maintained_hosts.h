// The hosts under `fettle maintain --host`, and the queries on them. The rules that change them are
// in repair/host_maintenance.h. Pure.
#pragma once

#include <optional>
#include <string>
#include <vector>

#include "core/state/state.h"

namespace fettle::core {

/// Its maintenance, unless an operator has ended that. Null: it has none.
const HostMaintenance* maintenance_of(const State& state, const std::string& host);
/// Nobody is alerted for the host: it is in maintenance, or is returning from one.
bool is_host_quiet(const State& state, const std::string& host);
/// The same for a node that such a host runs, or a part of which it runs.
bool is_on_quiet_host(const State& state, const std::string& node);
/// The maintenance of the node's host has been ended, and the node does not serve yet.
bool returns_with_host(const State& state, const std::string& node);

/// The members that vote, which learners do not.
std::vector<std::string> voting_members(const State& state);
/// The other voters that are live and not in maintenance.
std::vector<std::string> voters_beside(const State& state, const std::string& host);
/// Until then the cluster is expected to have no leader, because the voters in maintenance leave
/// no quorum. Zero: it is not.
WallTime leaderless_until(const State& state);

}  // namespace fettle::core
