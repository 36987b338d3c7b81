// Gateway crashes: a host reports that its gateway has crashed and runs again. Each report becomes
// a resolved incident and a notice. A gateway that stays away is an outage instead. Pure.
#pragma once

#include "core/state/applying.h"

namespace fettle::core {

/// Before the member's new facts replace its old ones.
void record_gateway_crashes(Applying& ap, const MemberFacts& facts);

}  // namespace fettle::core
