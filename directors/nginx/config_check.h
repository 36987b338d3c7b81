// What the configuration of a running master says about Fettle's file and request log. In a
// container the same file has another path, so files are known by their folders' inodes. It blocks.
#pragma once

#include <cstdint>
#include <string>
#include <vector>

#include "directors/nginx/advice.h"
#include "directors/nginx/processes.h"

namespace fettle::directors::nginx {

/// The paths are this host's.
struct SteeredFile {
  std::string file;
  std::string requests;  // empty: there is no request log
  std::string upstream;
};

/// Its sentences name files as nginx sees them.
struct ConfigCheck {
  std::vector<std::string> warnings;
  std::vector<std::string> faults;
  std::vector<std::string> unknowns;
  bool is_read = false;
  std::uint64_t fingerprint = 0;  // of all directives outside Fettle's file
};

/// Invalid: it does not include the file. `worker`: one that takes requests. `modern`: as
/// has_modern_defaults().
Result<ConfigCheck> check_config(const Master& master, int worker, const SteeredFile& steered,
                                 bool modern);
/// `FILE:LINE` of each log directive for Fettle that is not in the file `except`.
Result<std::vector<std::string>> log_lines_outside(const Master& master,
                                                   const std::string& upstream,
                                                   const std::string& except);

}  // namespace fettle::directors::nginx
