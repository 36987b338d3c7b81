// A stop that its playbook declares as intended, such as for the night, is no fault. It opens no
// incident until the next start has failed, or has taken too long. Steps of apply().
#pragma once

#include <string>

#include "core/state/applying.h"

namespace fettle::core {

/// The run's step has been dispatched.
void note_intended_stop(Applying& ap, const Run& run);
/// After the node is weighed: ends its intended stop when that is due.
void continue_intended_stop(Applying& ap, const std::string& name);

}  // namespace fettle::core
