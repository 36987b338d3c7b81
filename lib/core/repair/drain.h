// Drain: a node that is down without proof of a hang (health/hangs.h) finishes its requests before
// it is restarted. Pure.
#pragma once

#include <optional>
#include <string>

#include "core/state/hold.h"
#include "core/state/state.h"

namespace fettle::core {

/// Why a node that is down may not be stopped yet.
std::optional<Hold> drain_hold(const State& state, const std::string& name);

}  // namespace fettle::core
