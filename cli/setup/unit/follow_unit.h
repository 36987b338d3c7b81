// `fettle follow-unit UNIT`: runs as root before each start of a unit that has Fettle's drop-in,
// in a unit of its own, which gets none of the engine's variables. It reads the owner's files, and
// has the gateway listen exactly where the engine would. Where that fails, the gateway gives the
// addresses up, the engine runs without Fettle, and fettled alerts. All calls block.
#pragma once

#include "base/result.h"
#include "cli/setup/words.h"
#include "io/loop/descriptor.h"

namespace fettle::cli::setup {

/// Returns an exit code. Without a unit it only renews Fettle's drop-ins, as after an upgrade.
int follow_unit(const Words& arguments);

/// Writes the unit that runs it. If no unit has a drop-in, it removes that and its files instead.
Status update_follow_unit();

/// While the result is open, a start does not wait for a service that the gateway lacks. Setup
/// starts fettled only after the engines.
io::Descriptor announce_setup();

/// Why the unit's present start runs without Fettle. Empty: it runs with Fettle.
std::string why_unit_is_unwatched(const std::string& unit);

}  // namespace fettle::cli::setup
