// The log: one line per change to stderr (journald), `key=value`, ids always. Control characters
// are escaped, for others send some of the texts. Nothing logs in the sample path. Thread-safe;
// both loops and the disk worker use it. Only flush() and fatal() wait for the reader.
#pragma once

#include <string>
#include <string_view>

#include "core/state/state.h"

namespace fettle::daemon::log {

/// Opens the log at `level` (trace|debug|info|warn|error); an unknown level counts as info.
void open(std::string_view level);

/// From now on; as open() takes it.
void set_level(std::string_view level);

void debug(std::string_view text);
void info(std::string_view text);
void warn(std::string_view text);
void error(std::string_view text);
/// Before the process ends: waits up to 2 s for the lines so far to be written.
void flush();
/// Logs the error, and ends the process without any clean-up.
[[noreturn]] void fatal(std::string_view text, int exit_code);
/// A warning that anybody on the network can cause. Beyond a few a second these are only counted:
/// journald drops all lines of a unit that writes too many.
void of_stranger(const std::string& text);

/// One line of what happened: `verdict.changed node=chat-a value=down incident=3: 2 of 3 ...`.
void event(const core::Event& event);

}  // namespace fettle::daemon::log
