// Which nodes use the same GPU, as far as the spec and their hosts' reports show.
#pragma once

#include "core/state/state.h"

namespace fettle::core {

/// False also if the GPUs of either node are not known.
bool share_a_gpu(const State& state, const NodeSpec& one, const NodeSpec& other);
/// The node is down because a GPU is lost or faulty. False below kGateTrueReports.
bool has_gpu_fault(const State& state, const std::string& node);

}  // namespace fettle::core
