// Whether a folder can take new files.
#pragma once

#include <cstdint>
#include <string>

#include "base/result.h"

namespace fettle::io {

/// Writes `bytes` to a new file in `folder`, which also finds a quota, and leaves nothing behind.
/// The file system must have a few dozen inodes too. The error is the system's text alone. Blocks.
Status check_room(const std::string& folder, std::uint64_t bytes);

}  // namespace fettle::io
