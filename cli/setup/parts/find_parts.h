// Finds the processes of this host that may be parts of a model on several hosts. It blocks.
#pragma once

#include "cli/setup/found.h"

namespace fettle::cli::setup {

std::vector<PartProcess> find_part_processes(const Options& options, const ProcessTable& processes,
                                             const Containers& containers);

}  // namespace fettle::cli::setup
