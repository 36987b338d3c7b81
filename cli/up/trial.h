// The session's side of a repeated `fettle up --install`. A new command is on trial until it has
// served, and only then is it installed. These calls block for minutes, so they run on a thread.
// After a crash of the session, the same call goes on from SharedTrial.
#pragma once

#include <string>

#include "cli/up/stored.h"

namespace fettle::cli::up {

struct TrialPlace {
  Paths paths;
  std::string node;
  bool has_gateway = true;
  core::Duration start_period{0};
};

/// Tries the command in Paths::trial() by a planned restart. It returns once that serves, or the
/// last good command serves again or has failed too. Call end_trial() with the result.
TrialReport try_new_command(const TrialPlace& place);

/// For a `fettle up` that is itself started on trial, once it holds its folder. It returns at once.
Status begin_first_start(const Paths& paths, const TrialRequest& request);
/// Judges that start once fettled runs. After a failure `fettle up` must end, so that
/// systemd starts what is installed.
TrialReport try_first_start(const TrialPlace& place);

/// Passes the outcome to the `fettle up --install` that may still wait for it.
void end_trial(const Paths& paths, const TrialReport& report);

}  // namespace fettle::cli::up
