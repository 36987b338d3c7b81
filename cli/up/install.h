// `fettle up --install`: makes a named command a unit of the user's systemd. The unit holds only
// the name. The command, its folder and its variables may have secrets, and are in a private file.
#pragma once

#include "cli/up/config.h"
#include "cli/up/up.h"

namespace fettle::cli::up {

/// Writes, enables and starts the unit, and prints how to undo that. It blocks.
Status install(const Options& options, const Settings& settings);

/// The options that were installed under this name. It sets their variables in this process.
Result<Options> load_installed(const std::string& name);

}  // namespace fettle::cli::up
