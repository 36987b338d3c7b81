// Finds the time zone of a `location`. The rules come from the host's /usr/share/zoneinfo. Where
// that folder lacks `tzdata.zi` or `leapseconds`, as in many containers, they come from the copy
// in libstdc++. The replicated engine uses no time zone, because voters may have different rules.
#pragma once

#include <chrono>
#include <string>

#include "base/result.h"

namespace fettle::daemon {

/// Returns a zone that any thread may use until the process ends. Each call notices an update of
/// tzdata, so it reads files and must not run on an event loop.
/// NotFound: no zone has this name. Corrupt: the host's `tzdata.zi` cannot be parsed.
Result<const std::chrono::time_zone*> find_time_zone(const std::string& location);

}  // namespace fettle::daemon
