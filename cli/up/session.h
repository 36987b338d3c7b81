// Session: `fettle up` while it runs. It asks the servers until each is up, keeps fettled and the
// gateway running, and prints what happens. It takes SIGINT, SIGTERM, SIGQUIT and SIGHUP.
#pragma once

#include <string>
#include <vector>

#include "cli/up/config.h"

namespace fettle::cli::up {

struct Programs {
  std::string fettled;
  std::string gateway;
  std::vector<std::string> environment;
  bool print_logs = false;
};

/// Returns when both programs have ended. A thread that asks a silent server may still run then.
/// Without `servers` it goes on with the files of an earlier session.
Status run_session(const Settings& settings, const Programs& programs, std::vector<Server> servers);

}  // namespace fettle::cli::up
