// ContainerLog: one read of a followed container's log. Docker's API has no cursor, so a position
// is a time stamp, with the number of lines since then that were read already. Pure.
#pragma once

#include "io/host/log_lines.h"

namespace fettle::actions {

class ContainerLog {
 public:
  static constexpr std::size_t kLinesMax = 10'000;

  /// Without a `position`, it begins at `started`.
  ContainerLog(const std::string& position, core::WallTime started);

  /// What to ask the runtime for.
  [[nodiscard]] core::WallTime since() const { return since_; }
  [[nodiscard]] std::size_t lines() const { return lines_; }
  /// After a response that was too large. False: it cannot be less.
  bool ask_for_less() { return (lines_ /= 10) > 0; }

  [[nodiscard]] io::LogRead read(const std::string& body, const io::TakeLine& take) const;

 private:
  core::WallTime started_;
  core::WallTime since_;
  std::size_t known_ = 0;
  std::size_t lines_ = kLinesMax;
};

/// From when the log is that of a container's newest process. A runtime notes `started` only after
/// the process has begun, so on a busy host the first lines are older. `finished` may be the end of
/// the process before. Alerts do not quote by this estimate: after a start that has failed, it can
/// reach back into lines of the process before, which may hold users' text.
core::WallTime log_begins(core::WallTime started, core::WallTime finished);

}  // namespace fettle::actions
