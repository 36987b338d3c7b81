// `fettle setup --in-place` in a Compose project: shows the override (override_plan.h), and after a
// yes writes it with the copy of Fettle (program_copy.h). It starts and stops no service.
#pragma once

#include "cli/commands/commands.h"
#include "cli/setup/found.h"

namespace fettle::cli::setup {

/// False: there is no project with an engine here, and nothing was done.
Result<bool> set_up_override(const Common& common, const Options& options);

}  // namespace fettle::cli::setup
