// Waits for the first start of the engine of `fettle up -- COMMAND`, and prints what it waits for.
#pragma once

#include <sys/types.h>

#include "cli/up/config.h"

namespace fettle::cli::up {

/// Blocks until a descendant of `guard`, or else the URL in `settings`, responds as an inference
/// server. It has no time limit, since a download may take hours.
Server await_engine(const Settings& settings, pid_t guard);

}  // namespace fettle::cli::up
