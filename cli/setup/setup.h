// `fettle setup`: looks at this host (look.h), proposes Fettle's files (plan.h), shows them
// (report.h), and after a yes writes them (write.h) and starts the daemon (service.h).
#pragma once

#include "cli/commands/commands.h"
#include "cli/setup/found.h"

namespace fettle::cli::setup {

/// Returns the exit code.
int run(const Common& common, const Options& options);

}  // namespace fettle::cli::setup
