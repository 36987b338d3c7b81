// Checks the options of `fettle up`, and reads the files that they name. It blocks.
#pragma once

#include "cli/up/config.h"
#include "cli/up/up.h"

namespace fettle::cli::up {

/// All but Settings::web_ui and what the files hold.
Result<Settings> settings_of(const Options& options,
                             const std::optional<setup::ContainerSettings>& container = {});

/// Adds what the files hold. `last_good`: a text to use if --file is wrong or missing; empty: none.
Status read_named_files(const Options& options, const std::string& last_good, Settings& settings);

}  // namespace fettle::cli::up
