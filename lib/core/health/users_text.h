// What Fettle keeps that may hold a user's text: lines of an engine's log, errors that users got,
// and the paths and clients of requests. Reports and snapshots leave it out. Pure.
#pragma once

#include <string_view>

#include "core/state/state.h"

namespace fettle::core {

/// A receiver has `quote_logs`, so reports and snapshots have that text too.
bool quotes_logs(const Spec& spec);

/// For a name in Incident::evidence. An unknown one may.
bool may_hold_users_text(std::string_view evidence);

/// Not for a state that other voters also have, since its hash changes.
void remove_users_text(State& state);

}  // namespace fettle::core
