// The errors in an engine's log that it has not survived, found by their form. Pure.
//
//   dropped                                       why
//   warnings, and lines at lower levels           the engine goes on
//   a user's text, also over several lines        it may look like an error
//   errors before a served or a rejected request  survived, unless they were fatal
//   errors before much ordinary output            the same
//   an exception that only steered the code       "During handling of the above exception"
#pragma once

#include <cstdint>
#include <optional>
#include <string>
#include <vector>

#include "core/model/diagnosis.h"
#include "core/model/model.h"

namespace fettle::actions {

struct LoggedError {
  /// From what explains least to what explains most.
  enum class Form : std::uint8_t {
    Consequence,  // of another error: `EngineDeadError`, "see root cause above"
    Complaint,    // a line without a level that says "failed"
    Error,        // by its level or its wording
    Exception     // or a panic, a failed assertion, an abort
  };
  Form form = Form::Error;
  std::string text;                 // without secrets
  std::optional<std::size_t> rank;  // core::rank_of_error()
};

struct LogErrors {
  std::vector<LoggedError> errors;  // the oldest first
  bool are_fatal = false;           // the log says that a process or a thread has died of them
  std::size_t entries_after = 0;    // at the level INFO, other than those of a shutdown
  /// The log ends with this, after a user's text of which it may be a part.
  std::optional<LoggedError> after_echo;
};

/// `lines`: the oldest first. `own`: the service's `errors`. `none_served`: LogEnding's.
LogErrors errors_in_log(const std::vector<std::string>& lines, core::Diagnosis::Source source,
                        const core::Texts& own, bool none_served);

/// The process has listened or got a request, so its log may hold a user's text.
bool shows_serving(const std::vector<std::string>& lines);

}  // namespace fettle::actions
