// `fettle exec-unit UNIT ENGINE LISTEN COMMAND…`: the start of a unit that has Fettle's drop-in
// (drop_in.h). It runs as the unit's user and in its sandbox, and becomes the engine.
#pragma once

#include "cli/setup/words.h"

namespace fettle::cli::setup {

/// Returns an exit code only if the engine cannot be executed, or 0 without arguments.
int exec_unit(const Words& arguments);

}  // namespace fettle::cli::setup
