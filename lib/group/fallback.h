// What a voter tells an agent with a gateway in advance, for the time without a leader. The agent
// uses it in daemon/work/leaderless/. Pure.
#pragma once

#include <string>

#include "core/state/state.h"
#include "group/wire.h"

namespace fettle::group {

/// The receivers hold the names of their secrets, as the spec does, and no values.
wire::Fallback fallback_of(const core::State& state, const std::string& agent);

}  // namespace fettle::group
