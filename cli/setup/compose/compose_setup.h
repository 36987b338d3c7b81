// `fettle setup --compose DIR`: looks at this host as setup does, and writes a Compose project
// (compose_plan.h). It starts nothing, and needs neither root nor systemd.
#pragma once

#include "cli/commands/commands.h"
#include "cli/setup/compose/compose_plan.h"

namespace fettle::cli::setup {

Status set_up_compose(const Common& common, const Options& options, const ComposeTarget& target);

}  // namespace fettle::cli::setup
