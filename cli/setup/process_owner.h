// Finds out who runs a local server that has no system unit and no container. It blocks.
#pragma once

#include <optional>
#include <string>

#include "cli/setup/found.h"

namespace fettle::cli::setup {

/// `USER/UNIT` if the process runs in a service of a user's systemd, and else empty. `process`: its
/// folder in /proc.
std::string user_unit_of(const std::string& process);
/// As main_pid_of(). `systemctl` would need that user's message bus.
std::optional<int> main_pid_of_user_unit(const std::string& unit);
bool lingers(const std::string& user);

/// Nothing: its process cannot be read.
std::optional<BareProcess> read_bare_process(const Listener& listener);
/// The process below which a `fettle up` runs its engine.
bool is_engine_parent(int pid);
/// Its processes are numbered apart from this one's. False if that cannot be read.
bool is_in_container(int pid);
/// A `fettle up` restarts it already.
bool runs_under_up(const Listener& listener);
/// A `fettle up` holds it, or has started its process: it is that one's engine or gateway.
bool belongs_to_up(const Listener& listener);

}  // namespace fettle::cli::setup
