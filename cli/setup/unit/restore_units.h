// Undoes `fettle setup --in-place` for systemd units.
#pragma once

#include "base/result.h"
#include "cli/setup/words.h"

namespace fettle::cli::setup {

/// Removes each drop-in that has Fettle's heading, reloads systemd, and restarts the units that
/// ran, without waiting for their models. It needs root, but no file in /etc/fettle. Stop fettled
/// and the gateway first, so that the addresses are free. Appends a sentence for each unit to
/// `report`. After a failure it goes on with the other units, and returns the first error.
/// find_moved_units() in find_units.h lists the units beforehand.
Status restore_units(Words& report);

}  // namespace fettle::cli::setup
