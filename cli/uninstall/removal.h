// Removal: the plan of `fettle uninstall`. Each way of installing Fettle adds its part. Adding
// reads the host and changes nothing. All calls block.
#pragma once

#include <functional>
#include <string>
#include <vector>

#include "base/result.h"
#include "cli/setup/words.h"

namespace fettle::cli::uninstall {

struct Step {
  std::string text;  // an imperative sentence
  /// It can be repeated. After a Conflict no later step runs; after any other error they do.
  std::function<Status()> run;
};

struct Removal {
  std::vector<Step> steps;
  setup::Words notes;            // what is left to the operator, each with its command
  bool reloads_systemd = false;  // that of the system
};

// user_engines.cc
/// This user's `fettle up --install`. `name`: only that one; empty: all.
void add_own_engines(const std::string& name, Removal& removal);
/// What becomes of this user's engines without the package.
void note_own_engines(Removal& removal);
/// For root, which changes nothing in a user's home.
void note_engines_of_other_users(bool package_goes, Removal& removal);

// stopped_engines.cc
/// Undoes `fettle stop` for this host's nodes, while the system's fettled still runs.
void add_stopped_engines(Removal& removal);

// system_services.cc
/// fettled and the gateway. Any user but root only gets a note.
void add_system_services(bool package_goes, Removal& removal);

}  // namespace fettle::cli::uninstall
