// What people say of a rollout: `fettle rollout start|pause|resume|abort`. What could not end well
// is refused before anything is touched. A step of apply().
#pragma once

#include "core/state/applying.h"
#include "core/state/command.h"

namespace fettle::core {

ClientAnswer steer_rollout(Applying& ap, const command::SteerRollout& command);

}  // namespace fettle::core
