// What `fettled --check` sees beyond the files: could this member isolate its nodes, tell people
// and run its programs now? It asks the directors and receivers as a running member does, and the
// same engine finds the words.
#pragma once

#include <string>
#include <vector>

#include "daemon/common/member_files.h"

namespace fettle::daemon {

/// A sentence for each thing.
struct Findings {
  std::vector<std::string> failures;  // it would fail now
  std::vector<std::string> warnings;  // a container that may still come
};

/// Waits for answers, a few seconds at most.
Findings look_around(const MemberFiles& files);

}  // namespace fettle::daemon
