// MemoryCopy: a private folder in memory that stands in for a data directory which cannot be
// written. It outlives the process, so a crash repeats no action, and it is moved back once the
// disk can take it. A reboot loses it. All calls block.
#pragma once

#include <cstdint>
#include <string>
#include <vector>

#include "base/result.h"
#include "io/loop/descriptor.h"

namespace fettle::daemon {

/// Begins the name of each file that was set aside as damaged.
inline constexpr const char* kDamagedPrefix = "damaged-";

class MemoryCopy {
 public:
  /// Larger data is not copied, and the member begins empty.
  static constexpr std::uint64_t kBytesMax = std::uint64_t{256} << 20U;

  MemoryCopy(std::string data_dir, std::string folder)
      : data_dir_(std::move(data_dir)), folder_(std::move(folder)) {}

  /// Makes the folder if there is none, and holds it and the data directory until the destructor.
  /// Conflict: another process holds one of them.
  Status lock();
  /// There is a copy, and the data directory is still as it was when that was made.
  [[nodiscard]] bool is_current() const;
  /// It has all that the data directory had, so it may replace that.
  [[nodiscard]] bool is_complete() const;
  /// Replaces the copy, after lock(). It is empty unless `with_data` and all data can be copied.
  Status make(bool with_data) const;
  /// Whether the data directory could take the copy now. Any thread may call it.
  [[nodiscard]] Status check_disk() const;
  /// Prepares to replace the data directory's files by a complete copy. An error leaves them as
  /// they were; otherwise finish_return() must follow.
  Status begin_return() const;
  /// Completes a return, also that of a process that has crashed. Does nothing if there is none.
  Status finish_return() const;
  /// Also gives up the locks.
  void remove();

  [[nodiscard]] const std::string& folder() const { return folder_; }

 private:
  [[nodiscard]] std::string origin() const;
  [[nodiscard]] Status copy_data() const;

  std::string data_dir_;
  std::string folder_;
  io::Descriptor folder_lock_;
  io::Descriptor data_lock_;
};

}  // namespace fettle::daemon
