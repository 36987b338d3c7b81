// With --invite: lets other hosts reach the engines that `--in-place` has on loopback. An engine
// is opened only as far as its clients' address is open. Pure.
#pragma once

#include "cli/setup/plan.h"

namespace fettle::cli::setup {

/// For the moves of the plan, and those of an earlier setup. It changes the drop-ins and the
/// nodes' addresses in the spec, or sets the obstacle.
void open_moves(const Found& found, const std::string& ip, Plan& plan);

}  // namespace fettle::cli::setup
