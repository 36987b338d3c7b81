// The programs by which a host begins and ends the fault of a drill. Each fault ends by itself
// there, also if the member dies that began it: what holds it has a time from its first moment on.
#pragma once

#include <string>
#include <vector>

#include "core/model/faults.h"
#include "io/host/accounts.h"

namespace fettle::actions {

inline constexpr const char* kSystemctl = "/usr/bin/systemctl";
/// The address of a running container that has none of its own.
inline constexpr const char* kHostNetwork = "127.0.0.1";

using Argv = std::vector<std::string>;

/// The beginning of a command that has systemd run a program as this user. fettled's sandbox does
/// not let it change its own user.
inline Argv systemd_run_as(const io::Account& user) {
  return {"/usr/bin/systemd-run", "--quiet", "--uid=" + std::to_string(user.uid),
          "--setenv=XDG_RUNTIME_DIR=" + user.runtime_folder()};
}

/// Commands that act on one unit or container from outside. An empty one is not possible now.
struct UnitCommands {
  Argv stop;
  Argv start;
  Argv kill;
  Argv freeze;
  Argv thaw;
  std::string why_missing;
  bool runs = false;                   // only of a container
  std::vector<std::string> addresses;  // of a container, in its bridge networks
};

struct HostProgram {
  Argv argv;
  bool may_fail = false;  // there may be nothing to do
};

/// What begins the fault, one program after the other. With `unit.addresses`, packets to those are
/// lost, and not to the order's host.
std::vector<HostProgram> begins(const core::FaultOrder& order, const UnitCommands& unit);
/// What ends it, also if it never began.
std::vector<HostProgram> ends(const core::FaultOrder& order, const UnitCommands& unit);

}  // namespace fettle::actions
