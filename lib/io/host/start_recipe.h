// Identifies a start's program, flags and model, so that it is compared only with starts like it.
#pragma once

#include <sys/types.h>

#include <string>
#include <vector>

#include "core/model/host_report.h"

namespace fettle::io {

/// `command`: of the unit; it may be empty. `age`: of the main process. It can block.
core::StartRecipe read_start_recipe(const std::vector<std::string>& command, pid_t main,
                                    core::Duration age);

}  // namespace fettle::io
