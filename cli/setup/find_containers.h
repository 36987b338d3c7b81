// FindContainers: lists this host's containers through Docker's API, which Podman serves too. It
// changes nothing, and blocks for a bounded time.
#pragma once

#include "cli/setup/found.h"

namespace fettle::cli::setup {

ProcessTable read_processes();

/// Sets `containers` and `container_socket`, and adds the published ports. A runtime that cannot
/// be used becomes one note.
void find_containers(const Options& options, const ProcessTable& processes, Found& found);

}  // namespace fettle::cli::setup
