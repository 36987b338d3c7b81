// HostParts: decides which of this host's units and containers are parts of a model on several
// hosts, and of which. Pure.
#pragma once

#include "cli/setup/found.h"

namespace fettle::cli::setup {

/// Gives each server that computes with other parts those of this host. A worker's port is no
/// server. Sets `found.workers`, and notes what the operator must still do.
void assign_parts(const std::vector<PartProcess>& processes, const Options& options, Found& found);

/// Says to run `join` on this host.
std::string advice_for_worker(const PartProcess& worker);

}  // namespace fettle::cli::setup
