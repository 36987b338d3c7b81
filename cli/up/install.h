// `fettle up --install`: makes a named command a unit of the user's systemd. The unit holds only
// the name. The command, its folder and its variables may have secrets, and are in a private file.
#pragma once

#include "cli/up/config.h"
#include "cli/up/up.h"
#include "cli/up/user_unit.h"

namespace fettle::cli::up {

/// Writes, enables and starts the unit, and prints how to undo that. It blocks.
Status install(const Options& options, const Settings& settings);

/// The options that were installed under this name. It sets their variables in this process.
Result<Options> load_installed(const std::string& name);

/// What --install has left of one name. Its unit or its command may be missing.
struct InstalledEngine {
  Paths paths;
  std::optional<PlainEngine> plain;
  bool outlasts_program = false;  // see unit_text()
};

/// Of this user, sorted by name.
std::vector<InstalledEngine> installed_engines();

/// Stops and removes the unit. It keeps the history and Paths::plain_script(). It blocks.
Status uninstall(const InstalledEngine& engine);

}  // namespace fettle::cli::up
