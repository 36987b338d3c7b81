// What any user can read of kills for lack of memory, and of who holds the host's memory. It reads
// files, so never call it on a loop.
#pragma once

#include <sys/types.h>

#include <optional>
#include <string>
#include <vector>

#include "core/model/process_ends.h"

namespace fettle::io {

/// The folder of the memory controller's group that is named after a unit or a container's ID, and
/// has this process. Empty: there is none.
std::string memory_group_of(pid_t pid, const std::string& name);

/// `group`: such a folder, or empty.
core::MemoryCounts read_memory_counts(const std::string& group);

/// The largest process of the host that is none of `own`.
std::optional<core::MemoryHolder> largest_other_process(const std::vector<pid_t>& own);

}  // namespace fettle::io
