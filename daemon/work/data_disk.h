// DataDisk: whether the file system of this member's data directory is full, nearly full or
// read-only. It also keeps the reserve filled. Work loop only.
#pragma once

#include <map>
#include <memory>
#include <string>

#include "base/result.h"
#include "core/detect/disk_faults.h"
#include "io/loop/blocking_call.h"
#include "store/reserve.h"

namespace fettle::daemon {

class DataDisk {
 public:
  /// Blocks for a first measurement, so that a restart does not report a problem as solved.
  DataDisk(io::Loop& loop, std::string member, std::string data_dir,
           std::shared_ptr<store::Reserve> reserve);

  /// Begins a measurement, unless one is under way.
  void measure();
  /// Entries of MemberFacts::lacks, without live numbers.
  [[nodiscard]] std::map<std::string, std::string> problems() const;

 private:
  void take(const Result<core::FileSystem>& disk);

  std::string member_;
  std::string data_dir_;
  std::shared_ptr<store::Reserve> reserve_;
  core::DiskFaults faults_;
  core::DiskFault fault_ = core::DiskFault::None;
  bool full_ = false;
  io::BlockingCall call_;
};

}  // namespace fettle::daemon
