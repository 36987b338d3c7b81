// The copy of Fettle that a container mounts: the three programs, with this host's loader,
// libraries and public CAs. It needs nothing of the image, and outlasts the package. All calls
// block.
#pragma once

#include <map>
#include <string>

#include "base/result.h"

namespace fettle::cli::setup {

struct ProgramCopy {
  std::map<std::string, std::string> files;  // the bytes, by their path in the copy

  [[nodiscard]] std::string digest() const;
};

Result<ProgramCopy> read_programs();

/// Replaces the files that differ, each at once, so a container that runs keeps those it has open.
/// Every user may read them, because the container's user may be any.
Status write_programs(const ProgramCopy& copy, const std::string& folder);

/// Writes one more file of the copy in that way.
Status write_into_copy(const std::string& folder, const std::string& path, const std::string& bytes,
                       mode_t mode);

}  // namespace fettle::cli::setup
