// `fettle check-reload`, the last step of `systemctl reload fettled`. With several voters a reload
// applies no spec, and an operator who has edited one must not take that for a success.
#pragma once

#include <string>

#include "cli/client/client.h"

namespace fettle::cli {

/// Conflict: this host's spec files differ from the revision in force, and were edited after it.
/// Each edit fails at least once. After that it is passed over by a reload that has a new host
/// configuration, certificate or secret. What cannot be found out is no error.
Result<ordered_json> check_reload(const std::string& config);

}  // namespace fettle::cli
