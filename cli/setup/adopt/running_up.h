// RunningUp: finds each `fettle up -- COMMAND` of this host, and lets it carry out the steps of a
// hand-over. Those run as its user, so root opens none of that user's files. All calls block.
#pragma once

#include <sys/types.h>

#include "base/result.h"
#include "cli/setup/words.h"
#include "io/host/accounts.h"

namespace fettle::cli::setup::adopt {

struct RunningUp {
  pid_t pid = 0;  // of the engine's parent, which ends last
  io::Account user;
  std::string name;  // empty: it was started without --install
  std::string unit;  // with a name: `USER/fettle-up-NAME.service`
  Words variables;   // by which `fettle` finds the name's folder and the user's systemd
};

/// Those in containers are left out.
std::vector<RunningUp> find_running_ups();

/// Returns the step's output. description.h has the steps.
Result<std::string> hand_over(const RunningUp& up, const std::string& step);

bool has_ended(const RunningUp& up);

}  // namespace fettle::cli::setup::adopt
