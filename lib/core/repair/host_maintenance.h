// `fettle maintain --host` and `fettle restore --host`. Each node with a part on the host gets a
// maintenance (maintenance.h) that lasts through reboots. The host's gateway gives its address up
// (gateway/rules/departure.h), a leader hands over (group/leading.cc), and nobody is alerted
// (health/quiet.h). After `restore`, Fettle repairs the nodes again, and stays quiet while they
// start. All of it ends when the maintenance expires. Steps of apply().
#pragma once

#include <string>
#include <vector>

#include "core/state/applying.h"
#include "core/state/command.h"

namespace fettle::core {

inline constexpr Duration kHostMaintenanceDefault = std::chrono::hours(1);

ClientAnswer maintain_host(Applying& ap, const command::MaintainHost& command);
ClientAnswer restore_host(Applying& ap, const command::RestoreHost& command);

/// Forgets each maintenance that has expired, or whose host has returned.
void continue_host_maintenance(Applying& ap);
/// When the next one expires.
Time host_maintenance_due(const State& state);

/// What a host in State::maintained still waits for, as clauses: before the work can begin, or
/// after `restore` until it has returned. The leadership is not among them.
std::vector<std::string> maintenance_waits_for(const State& state, const std::string& host);
/// The nodes of its maintenance that have traffic, and that nothing will take out.
std::vector<std::string> undrained_nodes(const State& state, const std::string& host);
/// The longest `drain_timeout` of the services that have a node or a load balancer there.
Duration host_drain_timeout(const State& state, const std::string& host);

}  // namespace fettle::core
