// An upgrade that cuts no stream. The process forks: the child keeps the connections and finishes
// them, and the parent executes the new program with the listening sockets. So the PID stays, and
// no client is refused. What is handed over stands in two environment variables.
//
// A restart by systemd is the same, except that the parent exits. systemd then starts the next
// process, and gives it the sockets (io/net/socket_store.h).
#pragma once

#include <sys/types.h>

#include <string>
#include <vector>

#include "gateway/relay/front.h"

namespace fettle::gateway {

struct Handover {
  OpenSockets sockets;
  std::vector<pid_t> older;  // processes that still finish their requests
  bool reloaded = false;     // this process began with an upgrade
};

/// Empty unless this process began with an upgrade, or follows another one under systemd or
/// `fettle up`.
Handover take_handover();

/// Does the program run at all, and is it a gateway? It blocks for up to 5 s.
Status try_program(const std::string& path);

/// Returns only in the child, or if the fork fails. If `command` cannot be executed, the parent
/// executes the present program again. No other thread may hold a lock.
Status fork_and_execute(const std::vector<std::string>& command, Handover& handover);

/// Returns only in the child, or if the fork fails.
Status fork_and_exit();

/// The loop must not be running.
void renew_in_child(io::Loop& loop);

/// Signals that come before their handlers are installed must wait.
void hold_signals(bool held);

/// Removes those that have ended. They need not be children.
void reap(std::vector<pid_t>& older);

}  // namespace fettle::gateway
