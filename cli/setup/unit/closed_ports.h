// Puts the port filter (io/host/port_filter.h) in force before a moved engine starts, and removes
// it. All calls block.
#pragma once

#include "cli/setup/plan.h"

namespace fettle::cli::setup {

/// Closes the engine's port to all but this host and the members that fettled has seen. It does
/// nothing for an engine on loopback, or at its owner's own port. After an error the engine must
/// not listen there. It needs root.
Status close_engine_port(const core::Address& engine);

/// Adds a note on each port that will be closed, or sets the obstacle if this host cannot do that.
void plan_closed_ports(Plan& plan);

/// Removes the filter and the stored members, unless a drop-in still needs them. It waits at most
/// 30 s for the engines to leave `former_ports`, and otherwise leaves the filter until a reboot.
void remove_port_filter(const std::set<std::uint16_t>& former_ports);

}  // namespace fettle::cli::setup
