// Finds a unit's other commands, such as `ExecStartPre=`, that would meet the gateway at the
// engine's former port. Pure.
#pragma once

#include "cli/setup/unit/drop_in.h"

namespace fettle::cli::setup {

/// Invalid, as a clause: such a command, or a script that it names, does more at `port` than send
/// requests to the running engine. `host` has the unit's variables, and reads its files.
Status check_other_commands(const UnitFiles& unit, std::uint16_t port, const InPlaceHost& host);

}  // namespace fettle::cli::setup
