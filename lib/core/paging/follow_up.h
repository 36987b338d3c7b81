// Follow-up: what becomes of a page once it is sent. Until a person acknowledges it, it is repeated
// after the route's `repeat_interval`, and a critical one is also sent to whom `escalate` names.
// And the two words of a person on an incident: I am at it, and it is over. Steps of apply().
#pragma once

#include "core/state/applying.h"
#include "core/state/command.h"

namespace fettle::core {

ClientAnswer acknowledge(Applying& ap, const command::Acknowledge& command);

/// Refused while what it tells of still stands and would close it, or open it again, by itself.
ClientAnswer resolve(Applying& ap, const command::Resolve& command);

/// Sends again what nobody has acknowledged, if it is time.
void follow_up(Applying& ap);

/// When that is (kNever: never).
Time follow_up_due(const State& state);

/// For a message that is sent now: when the next act that it announces should have ended its
/// outage. An update follows then. Zero: none does.
Time announcement_expires(const State& state, IncidentId page);

}  // namespace fettle::core
