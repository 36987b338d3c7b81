// FollowedFile: the new lines of a log file, also across a rotation. Never use it on a loop.
#pragma once

#include <functional>
#include <string>

#include "base/result.h"
#include "io/host/log_lines.h"
#include "io/loop/descriptor.h"
#include "io/loop/files.h"

namespace fettle::io {

/// `fettle up` starts its engine before fettled. In this variable it passes on where the followed
/// files ended before that, as lines of `PATH`, a tab and the position.
inline constexpr const char* kLogEndsVariable = "FETTLE_LOG_ENDS";

class FollowedFile {
 public:
  static constexpr off_t kBehindBytesMax = off_t{64} << 20U;  // older unread bytes are skipped

  /// `position`: of an earlier object's last read. Without one, it begins at the file's end.
  explicit FollowedFile(std::string path, const std::string& position = "");

  /// The position from which all that is written from now on is read, also into a new file.
  static std::string end_of(const std::string& path);
  /// Of two positions, the one that was taken later. An empty one is the earliest.
  static std::string later_of(const std::string& one, const std::string& other);

  /// Fails unless the path leads to a regular file without a symbolic link. `started`: when the
  /// writer's process began, or zero. Lines have no time, so what the file held at first is read
  /// only if the file is no older than that process.
  Result<LogRead> read(const TakeLine& take, core::WallTime started = {});

 private:
  void take_over(Descriptor file, const TakeLine& take);
  void drain(const TakeLine& take, core::WallTime at);
  void read_beginning(const TakeLine& take, core::WallTime started);

  std::string path_;
  Descriptor file_;
  ino_t inode_ = 0;
  off_t offset_ = 0;
  std::uint64_t mark_ = 0;  // a hash of the bytes before the offset, by which a truncation shows
  core::WallTime read_at_;  // zero: never
  off_t unread_beginning_ = 0;
  LineSplitter lines_;
  bool skipped_ = false;
};

}  // namespace fettle::io
