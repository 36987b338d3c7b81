// The operator's side of a repeated `fettle up --install` (trial.h has the other). All calls block.
#pragma once

#include "cli/up/changes.h"
#include "io/loop/descriptor.h"

namespace fettle::cli::up {

/// Allows one --install of a name at a time, while the result lives. Conflict: another is under
/// way, or its command is still on trial.
Result<io::Descriptor> lock_installation(const Paths& paths);

/// `settings`: those of the new command.
Present find_present(const Settings& settings);

/// Invalid: the program, or a model's file that the command names, is missing.
Status check_start_files(const Settings& settings);

/// Writes the request to `path`, and returns its ID.
Result<std::string> request_trial(const std::string& path, const Installation& installation,
                                  const Settings& settings);

/// Prints the progress of that trial until its outcome is known. `unit_is_up` is false once the
/// `fettle up` that should report it has ended.
TrialReport await_trial(const Settings& settings, const std::string& id,
                        const std::function<bool()>& unit_is_up);

}  // namespace fettle::cli::up
