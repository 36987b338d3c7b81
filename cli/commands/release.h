// `fettle release`: undoes the changes that this host's member has made at its directors. It reads
// the member's data directory and speaks to the directors itself, while the daemon is stopped.
#pragma once

#include <string>
#include <vector>

#include "cli/commands/commands.h"

namespace fettle::cli {

struct ReleaseOptions {
  std::string config = "/etc/fettle/fettled.yaml";
  std::string data_dir;           // empty: as the member file says
  std::vector<std::string> keep;  // servers that stay as they are, also at a later release
  bool dry_run = false;
  bool logs = false;  // the request log is turned off too
};

/// Exit code 1: a server could not be given back; 4: the daemon runs.
int release(const Common& common, const ReleaseOptions& options);
/// This host keeps a server out of traffic, or its list cannot be read.
bool holds_servers(const std::string& data_dir);

}  // namespace fettle::cli
