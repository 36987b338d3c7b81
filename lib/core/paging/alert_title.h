// The title of an alert, which tells a woken operator what is wrong and whether to get up. Pure.
#pragma once

#include "core/state/state.h"

namespace fettle::core {

/// `chat on gpu1 is down: action needed`: the service, the host of an only node, its state, and the
/// reader's task. It is ASCII, and has at most 150 bytes.
std::string title_of(const State& state, const Alert& alert);

}  // namespace fettle::core
