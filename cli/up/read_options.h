// Checks the options of `fettle up`, and reads the files that they name. It blocks.
#pragma once

#include "cli/up/config.h"
#include "cli/up/up.h"

namespace fettle::cli::up {

/// All but Settings::web_ui.
Result<Settings> settings_of(const Options& options);

}  // namespace fettle::cli::up
