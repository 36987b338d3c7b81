// The files in which `fettle up` keeps its engine's output for `fettle logs`. The newest start and
// the one before each have a file, and an older part of it. Only their owner can read them. All
// calls block.
#pragma once

#include <string>
#include <string_view>

#include "cli/up/paths.h"

namespace fettle::cli::up {

/// A file is renamed to its older part at this size, so the four files have four times that at
/// most.
inline constexpr off_t kOutputFileBytesMax = off_t{4} << 20U;

inline std::string older_part_of(const std::string& log) { return log + ".1"; }

/// A start begins. The output so far becomes that of the previous start.
void begin_output_log(const Paths& paths);
/// `lines` are whole. They are lost if they cannot be written, as on a full disk.
void append_to_output_log(const Paths& paths, std::string_view lines);

}  // namespace fettle::cli::up
