// LogOutput: writes the daemon's log lines to a descriptor, by spdlog. A thread of its own does the
// writing, so a reader that stalls blocks no caller. Thread-safe.
#pragma once

#include <cstddef>
#include <cstdint>
#include <memory>
#include <string_view>

#include "core/model/time.h"

namespace fettle::daemon {

enum class LogLevel : std::uint8_t { Debug, Info, Warn, Error };

class LogOutput {
 public:
  /// So many lines wait for a stalled reader. Beyond that the oldest are dropped, and a warning
  /// later gives their number.
  static constexpr std::size_t kQueuedMax = 4096;

  /// `descriptor` stays the caller's. If it leads to the journal, each line begins with its
  /// priority
  /// (`<4>warning TEXT`), and else with the local time (`2026-01-31T23:59:59.123 warning TEXT`).
  explicit LogOutput(int descriptor);
  /// Waits for the queued lines without a limit.
  ~LogOutput();
  LogOutput(const LogOutput&) = delete;
  LogOutput& operator=(const LogOutput&) = delete;

  void write(LogLevel level, std::string_view line);
  /// Waits until the lines so far are written. False: `limit` passed first.
  bool flush(core::Duration limit);

 private:
  struct Parts;  // keeps spdlog's headers out of other files
  std::unique_ptr<Parts> parts_;
};

}  // namespace fettle::daemon
