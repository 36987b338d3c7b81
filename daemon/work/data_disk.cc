#include "daemon/work/data_disk.h"

#include <memory>
#include <utility>

#include "core/repair/at_hand.h"
#include "core/repair/start_obstacles.h"
#include "io/host/file_systems.h"

namespace fettle::daemon {
namespace {

/// The log, a snapshot and its successor need far less.
constexpr core::DiskLimits kDataLimits{.free_bytes = std::uint64_t{1} << 30U};

}  // namespace

DataDisk::DataDisk(io::Loop& loop, std::string member, std::string data_dir,
                   std::shared_ptr<store::Reserve> reserve)
    : member_(std::move(member)),
      data_dir_(std::move(data_dir)),
      reserve_(std::move(reserve)),
      faults_(kDataLimits),
      call_(loop, data_dir_) {
  take(io::measure_file_system(data_dir_, 0));
}

void DataDisk::take(const Result<core::FileSystem>& disk) {
  if (!disk) return;  // the store ends the daemon if its files are out of reach
  fault_ = faults_.evaluate(*disk);
  full_ = faults_.is_full(*disk);
}

void DataDisk::measure() {
  const auto disk = std::make_shared<Result<core::FileSystem>>();
  const auto read = [disk, path = data_dir_, reserve = reserve_] {
    reserve->refill();
    *disk = io::measure_file_system(path, 0);
  };
  call_.start(read, [this, disk] { take(*disk); });
}

std::map<std::string, std::string> DataDisk::problems() const {
  const std::string disk = "the disk of the data directory of " + member_ + " (" + data_dir_ + ") ";
  if (full_ || reserve_->is_needed()) {
    const char* outlook = reserve_->is_empty()
                              ? "Fettle has no reserve there, so its repairs may wait for room"
                              : "Fettle goes on repairing while its reserve lasts";
    return {{core::full_disk_key(member_), disk + "is full"},
            {core::disk_key(member_), disk + "is full. " + outlook + ". To do: free some space"}};
  }
  if (fault_ == core::DiskFault::None) return {};
  const char* outlook =
      fault_ == core::DiskFault::ReadOnly ? ". fettled stops when it cannot write" : "";
  return {{core::disk_key(member_), disk + std::string(to_string(fault_)) + outlook}};
}

}  // namespace fettle::daemon
