// What setup advises for a local node that Fettle could not restart as it runs now. Pure.
#pragma once

#include <vector>

#include "cli/setup/services.h"

namespace fettle::cli::setup {

/// A command for showing, with `SECRET` for the value of each key or token.
Words without_keys(Words arguments);

/// For a process that neither a unit nor a container runs: the `fettle up --` line, and a unit. For
/// a user's unit: lingering, if that is off. The value of a key or token is not shown.
std::vector<Change> restart_advice(const std::vector<Service>& services);

/// For a container that its runtime removes when it ends.
std::string auto_removal_warning(const std::string& container);

}  // namespace fettle::cli::setup
