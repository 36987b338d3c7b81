// LogSpool: the newest lines of an engine's output, in memory that another process of the same user
// can read. So a fettled that starts late, or anew, misses nothing.
#pragma once

#include <string>

#include "io/host/log_lines.h"
#include "io/loop/descriptor.h"

namespace fettle::io {

class LogSpool {
 public:
  static constexpr off_t kBytesMax = off_t{8} << 20U;

  LogSpool();

  /// `line` has no line break. Readers get it with the next flush().
  void add(core::WallTime at, const std::string& line);
  /// It does not block.
  void flush();
  /// For read_spool(), while this object lives. Empty: the system allows no spool.
  [[nodiscard]] std::string path() const;

 private:
  Descriptor memory_;  // one `TIME TEXT` a line; what is too old becomes a hole
  std::string unwritten_;
  off_t size_ = 0;
};

/// Without a `position` in this spool, it reads the lines since `started`.
Result<LogRead> read_spool(const std::string& path, const std::string& position,
                           core::WallTime started, const TakeLine& take);

}  // namespace fettle::io
