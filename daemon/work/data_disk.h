// DataDisk: whether the file system of this member's data directory is full, nearly full or
// read-only, and whether damaged data lies there. It also keeps the reserve filled. Work loop only.
#pragma once

#include <functional>
#include <memory>
#include <string>

#include "base/result.h"
#include "core/detect/disk_faults.h"
#include "core/model/member_report.h"
#include "core/model/time.h"
#include "io/loop/blocking_call.h"
#include "store/reserve.h"

namespace fettle::daemon {

/// Where a member keeps its data. Its functions block, and any thread may call them.
struct DataPlace {
  std::string data_dir;
  std::string folder;      // in use: `data_dir`, or a copy in memory
  std::string unwritable;  // why it is a copy; empty: it is none
  /// Whether `data_dir` could take the copy now. Null: there is none, or room would not help.
  std::function<bool()> has_room;
  /// The names of the databases that are set aside as damaged. Empty: there is none.
  std::function<std::string()> damaged;
  bool begins_log = false;  // it is a voter's, and was empty at the start

  /// What an operator is to do about `unwritable`.
  [[nodiscard]] std::string advice() const {
    return has_room ? "free some space, or repair that disk" : "repair that, and restart Fettle";
  }
};

class DataDisk {
 public:
  /// Blocks for a first measurement, so that a restart does not report a problem as solved.
  /// `on_room`: the data directory can take its copy back.
  DataDisk(io::Loop& loop, std::string member, DataPlace place,
           std::shared_ptr<store::Reserve> reserve, std::function<void()> on_room);

  /// Begins a measurement, unless one is under way.
  void measure();
  /// The disk's part of this member's report, without live numbers.
  [[nodiscard]] core::MemberReport report() const;

 private:
  void take(const Result<core::FileSystem>& disk);
  [[nodiscard]] std::string about_disk() const;

  std::string member_;
  DataPlace place_;
  std::function<void()> on_room_;
  std::string damaged_;  // as DataPlace::damaged
  std::shared_ptr<store::Reserve> reserve_;
  core::DiskFaults faults_;
  core::DiskFault fault_ = core::DiskFault::None;
  bool full_ = false;
  core::Time silent_until_;
  io::BlockingCall call_;
};

}  // namespace fettle::daemon
