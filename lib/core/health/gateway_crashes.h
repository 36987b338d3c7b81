// Gateway crashes: a host reports that its gateway has crashed and runs again. Each report becomes
// a resolved incident and a notice. A gateway that stays away is an outage instead. Pure.
#pragma once

#include <string>

#include "core/state/applying.h"

namespace fettle::core {

/// The report's key in MemberFacts::lacks. Its value says what has happened. `process`: the new
/// one.
std::string gateway_crash_key(const std::string& process);

/// Before the member's new facts replace its old ones.
void record_gateway_crashes(Applying& ap, const MemberFacts& facts);

}  // namespace fettle::core
