// Reads and writes a load balancer's file, and Fettle's own files in the folder `.fettle` beside
// it. Another user may own these folders, so no link in them is followed. All of it blocks.
#pragma once

#include <cstddef>
#include <string>
#include <string_view>

#include "base/result.h"

namespace fettle::directors {

inline constexpr std::size_t kOwnedBytesMax = std::size_t{4} * 1024 * 1024;

/// A file of Fettle's own that belongs to `path`.
std::string side_file(const std::string& path, std::string_view ending);
/// NotFound: there is none. Invalid: it is a link, no regular file, or too large.
Result<std::string> read_owned(const std::string& path);
/// Replaces `path` in one step, and keeps its mode and owner unless it is a side file. The
/// temporary file lies in the side folder, where no watcher of the folder sees it.
Status replace_file(const std::string& path, std::string_view text);
void remove_side_file(const std::string& path);
/// Creates the side folder of `path`, which git ignores, and the folder above it.
Status make_side_folder(const std::string& path);
/// Whether replace_file() would work now. It writes and removes a side file.
Status try_writing(const std::string& path);

}  // namespace fettle::directors
