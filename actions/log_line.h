// A line of an engine's log without what its logger has added: plain, JSON or logfmt. Pure.
#pragma once

#include <cstdint>
#include <string>
#include <vector>

namespace fettle::actions {

struct LogLine {
  static constexpr std::size_t kTextBytesMax = 1024;
  enum class Level : std::uint8_t { None, Info, Warning, Error };

  std::string text;  // with its indentation
  Level level = Level::None;
  std::string prefix;       // `(Worker pid=7) ERROR 01-05 12:12:01 [core.py:842] `
  std::string writer;       // the tags before its level and time: `(Worker pid=7) `
  bool is_stamped = false;  // with a level or a time, so it is no later line of a plain text
};

/// A structured record may hold a traceback, and so be several lines.
std::vector<LogLine> parse_log_line(const std::string& raw);

}  // namespace fettle::actions
