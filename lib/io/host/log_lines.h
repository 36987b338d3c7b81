// What all followed logs share: how their bytes become lines, and what one read reports.
#pragma once

#include <cstdint>
#include <functional>
#include <string>
#include <string_view>

#include "base/result.h"
#include "core/model/time.h"

namespace fettle::io {

/// Ends a line at `\n` or `\r`, and drops empty lines and a terminal's escape sequences. Its time
/// is linear, and its memory bounded.
class LineSplitter {
 public:
  /// A longer line comes in pieces, which overlap by more than the longest pattern.
  static constexpr std::size_t kLineBytesMax = 16'384, kOverlapBytes = 512;
  using Take = std::function<void(const std::string& line)>;

  void add(std::string_view bytes, const Take& take);
  /// Also ends the last line.
  void finish(std::string_view bytes, const Take& take);

 private:
  enum class In : std::uint8_t { Text, Escape, Control, Command };
  void skip(char c);

  In in_ = In::Text;
  std::string line_;
};

struct LogRead {
  std::string position;    // where the next read goes on, in the source's own format
  core::WallTime started;  // of the newest process; zero: not known
  bool skipped = false;    // lines were lost before they could be read
};

using TakeLine = std::function<void(core::WallTime written, const std::string& line)>;
/// Reads the new lines of a log, the oldest first. It may block, so never call it on a loop.
using LogReader = std::function<Result<LogRead>(const TakeLine&)>;

}  // namespace fettle::io
