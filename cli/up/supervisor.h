// The processes of `fettle up -- COMMAND`:
//
//   fettle up          takes signals, reaps orphans as a container's first process, and restarts a
//   │                  session that has crashed
//   ├─ fettle session  keeps fettled and the gateway running, and prints events (session.h)
//   └─ engine-guard    kills what is left if engine-parent is killed, and alerts if the first is
//      └─ engine-parent, which kills the engine if either process above it is (engine_parent.h)
//
// Only the session reads what the network sends, and its crash leaves the engine alone.
#pragma once

#include <sys/types.h>

#include <functional>
#include <vector>

#include "cli/up/config.h"
#include "cli/up/folder.h"

namespace fettle::cli::up {

/// The signals that end `fettle up`. Under nohup, SIGHUP stays ignored.
std::vector<int> stop_signals();

/// Returns the exit code once all those processes have ended. `session` runs in a fork, so this
/// process must have no other thread. It gets the process below which the engine runs, and returns
/// an exit code.
Result<int> supervise(const Settings& settings, Folder& folder,
                      const std::function<int(pid_t guard)>& session);

/// Replaces the arguments that `ps` shows. Otherwise `pkill -f vllm` would hit Fettle too, and
/// every user could read the receiver's URL.
void set_title(const std::string& title);

}  // namespace fettle::cli::up
