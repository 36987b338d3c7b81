// Saved requests: what a gateway's host reports as saved becomes an event of the service, and is
// added to the incidents of its nodes. A step of apply().
#pragma once

#include <string>

#include "core/state/applying.h"

namespace fettle::core {

/// Counts what `view` has beyond the same host's view `before`.
void count_saves(Applying& ap, const std::string& service, const DirectorView& before,
                 const DirectorView& view);

}  // namespace fettle::core
