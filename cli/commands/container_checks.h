// The checks of `fettle doctor` that ask this host's container runtime.
#pragma once

#include "cli/commands/commands.h"

namespace fettle::cli {

/// Adds a warning for each container of this host's nodes that a crash would remove. It adds
/// nothing if this user cannot ask the runtime. It blocks.
void add_container_checks(const Common& common, ordered_json& doctor);

}  // namespace fettle::cli
