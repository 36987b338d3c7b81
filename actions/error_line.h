// Finds the cause of a failure in the end of an engine's log, and in how its process has ended. The
// last line is seldom that: it is a hint to use -h, or the parent's "see root cause above". Pure.
#pragma once

#include <optional>
#include <string>
#include <vector>

#include "core/model/diagnosis.h"
#include "core/model/model.h"
#include "core/model/process_ends.h"

namespace fettle::actions {

/// The tracebacks of eight workers fit into this.
inline constexpr std::size_t kErrorLinesRead = 1500;

struct LogEnding {
  std::optional<core::ExitCause> exit;  // of the main process, if it has ended by itself
  bool lost_worker_to_memory = false;
  bool was_stopped = false;  // a process was ended on an order, so no kill is a cause
  /// The log begins at the last good response. So a later status 200 only began a stream that hung.
  bool none_served = false;
};

/// `lines`: the oldest first. The source is StartLog if `is_start`, unless the log shows that the
/// process has served. `own`: the service's `errors`.
core::Diagnosis error_in_log(const std::vector<std::string>& lines, bool is_start,
                             const core::Texts& own = {}, const LogEnding& ending = {});

}  // namespace fettle::actions
