// HandOver: the user's side of `fettle setup --invite`, which moves the engine of an installed name
// into a cluster (cli/setup/adopt/). All calls block.
#pragma once

#include <string>

#include "base/result.h"
#include "cli/up/paths.h"

namespace fettle::cli::up {

/// cli/setup/adopt/description.h has the steps.
Status hand_over(const std::string& name, const std::string& step);

/// What to do instead of `fettle member invite HOST`, which no `fettle up` can serve.
std::string how_to_invite(const Paths& paths, const std::string& host);

}  // namespace fettle::cli::up
