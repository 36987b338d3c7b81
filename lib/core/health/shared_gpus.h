// Which nodes use the same GPU, as far as the spec and their hosts' reports show.
#pragma once

#include "core/state/state.h"

namespace fettle::core {

/// False also if the GPUs of either node are not known.
bool share_a_gpu(const State& state, const NodeSpec& one, const NodeSpec& other);

}  // namespace fettle::core
