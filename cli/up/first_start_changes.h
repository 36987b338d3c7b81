// What has changed since the last good start of a named `fettle up`, for the alerts about a first
// start. A new command gets its fettled, which reports that otherwise, only once it serves.
#pragma once

#include <string>
#include <vector>

#include "cli/up/paths.h"

namespace fettle::cli::up {

/// Puts them into SharedState. It may block for good. `command`: as in core::UnitFacts.
void read_first_start_changes(const Paths& paths, const std::vector<std::string>& command);

/// A sentence, after a space. Empty: no change is known.
std::string about_first_start_changes();

}  // namespace fettle::cli::up
