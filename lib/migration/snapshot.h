// Reads the snapshot file of any release. Pure.
#pragma once

#include <string>
#include <string_view>

#include "core/state/snapshot_file.h"

namespace fettle::migration {

/// The snapshot in `bytes`. A state of format 2 comes back as today's state at level 1. Corrupt:
/// the file is damaged, or its state contradicts itself. Errors begin with `path`.
Result<core::SnapshotFile> read_snapshot(const std::string& path, std::string_view bytes);

}  // namespace fettle::migration
