// Carries out a plan that moves units, and takes it back if an engine does not serve. It blocks.
#pragma once

#include "cli/commands/commands.h"
#include "cli/setup/plan.h"

namespace fettle::cli::setup {

/// Writes the plan's files and drop-ins, restarts the units, starts the gateway and fettled, and
/// waits until each engine serves at its former address. After a failure, SIGINT, SIGTERM or
/// SIGHUP, the files and units are as they were before. `written` is as for write_plan().
Status move_units(const Common& common, const Options& options, const Plan& plan, Words& written);

}  // namespace fettle::cli::setup
