// Session: `fettle up` while it runs. It finds the servers, keeps the files of its member in step
// with them, and prints what happens. It takes SIGINT, SIGTERM, SIGQUIT and SIGHUP.
#pragma once

#include "cli/up/folder.h"
#include "cli/up/running_member.h"

namespace fettle::cli::up {

struct SessionPlace {
  pid_t guard = 0;            // with a command: the process below which it runs
  Folder* folder = nullptr;   // null: another process holds it
  bool follows_kill = false;  // the previous `fettle up` of this name did not end in order
};

/// Returns when both programs have ended. A thread that asks a silent server may still run then.
Status run_session(const Settings& settings, const Programs& programs, SessionPlace place);

}  // namespace fettle::cli::up
