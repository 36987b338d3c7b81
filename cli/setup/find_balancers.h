// FindBalancers: finds nginx, Traefik and LiteLLM among this host's processes, or by the options,
// and reads their configurations. It changes nothing, and blocks.
#pragma once

#include "base/result.h"
#include "cli/setup/found.h"

namespace fettle::cli::setup {

/// Fails only for a file that an option names. Other problems are notes. Needs `found.ports` and
/// `found.containers`.
Status find_balancers(const Options& options, const ProcessTable& table, Found& found);

}  // namespace fettle::cli::setup
