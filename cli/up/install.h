// `fettle up --install`: makes a named command a unit of the user's systemd. The unit holds only
// the name. The command, its folder and its variables may have secrets, and are in a private file.
#pragma once

#include "cli/up/config.h"
#include "cli/up/stored.h"
#include "cli/up/up.h"
#include "cli/up/user_unit.h"

namespace fettle::cli::up {

/// Runs `systemctl --user` with these words, and returns its output. It blocks.
Result<std::string> user_systemctl(setup::Words words);

/// Writes, enables and starts the unit, and prints how to undo that. If the name is installed
/// already, it prints what differs, and tries that (changes.h). It blocks.
Status install(const Options& given);

/// Makes it what the unit starts from now on.
Status store_installation(const Paths& paths, const Installation& installation);

/// The options that were installed under this name. It sets their variables in this process.
/// If --install has left a `trial` for this start, they are those of that.
Result<Options> load_installed(const std::string& name, std::optional<TrialRequest>& trial);

/// What --install has left of one name. Its unit or its command may be missing.
struct InstalledEngine {
  Paths paths;
  std::optional<PlainEngine> plain;
  bool outlasts_program = false;  // see unit_text()
};

/// Of this user, sorted by name.
std::vector<InstalledEngine> installed_engines();

/// Stops and removes the unit. It keeps the history, but no variable or key. It blocks.
Status uninstall(const InstalledEngine& engine);

}  // namespace fettle::cli::up
