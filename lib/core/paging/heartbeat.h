// Heartbeat: what the spec's `deadman` is sent as long as a leader decides and its messages get
// out. Its receiver raises the alarm when it hears nothing. Only the newest one waits in the
// outbox: it takes the place of one that could not be delivered, and no other receiver gets it
// instead. Steps of apply().
#pragma once

#include "core/state/applying.h"

namespace fettle::core {

/// Queues the next one if it is time.
void beat(Applying& ap);

/// When that is (kNever: the spec asks for none).
Time beat_due(const State& state);

}  // namespace fettle::core
