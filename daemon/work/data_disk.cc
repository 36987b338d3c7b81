#include "daemon/work/data_disk.h"

#include <memory>
#include <utility>

#include "io/host/file_systems.h"
#include "io/loop/loop.h"

namespace fettle::daemon {
namespace {

/// The log, a snapshot and its successor need far less.
constexpr core::DiskLimits kDataLimits{.free_bytes = std::uint64_t{1} << 30U};

}  // namespace

DataDisk::DataDisk(io::Loop& loop, std::string member, DataPlace place,
                   std::shared_ptr<store::Reserve> reserve, std::function<void()> on_room)
    : member_(std::move(member)),
      place_(std::move(place)),
      on_room_(std::move(on_room)),
      damaged_(place_.damaged()),
      reserve_(std::move(reserve)),
      faults_(kDataLimits),
      call_(loop, place_.data_dir) {
  // A new log begins at engine level 1, which opens no incident for a disk, and it raises that at
  // once.
  constexpr core::Duration kLevelRaisedWithin = std::chrono::seconds(10);
  if (place_.begins_log) silent_until_ = io::Loop::now() + kLevelRaisedWithin;
  take(io::measure_file_system(place_.data_dir, 0));
}

void DataDisk::take(const Result<core::FileSystem>& disk) {
  if (!disk) return;  // the store ends the daemon if its files are out of reach
  fault_ = faults_.evaluate(*disk);
  full_ = faults_.is_full(*disk);
}

void DataDisk::measure() {
  struct Found {
    Result<core::FileSystem> disk;
    std::string damaged;
    bool has_room = false;
  };
  const auto found = std::make_shared<Found>();
  const auto read = [found, place = place_, reserve = reserve_] {
    if (place.unwritable.empty()) reserve->refill();
    found->disk = io::measure_file_system(place.data_dir, 0);
    found->damaged = place.damaged();
    found->has_room = place.has_room && place.has_room();
  };
  call_.start(read, [this, found] {
    take(found->disk);
    damaged_ = found->damaged;
    if (found->has_room && !full_) on_room_();
  });
}

/// Ends a sentence on the disk. Empty: it has no problem.
std::string DataDisk::about_disk() const {
  if (!place_.unwritable.empty()) {
    return (full_ ? "is full" : "cannot be written: " + place_.unwritable) +
           ". Fettle goes on repairing, and keeps its history in memory. To do: " + place_.advice();
  }
  if (full_ || reserve_->is_needed())
    return "is full. Fettle goes on repairing. To do: free some space";
  return std::string(to_string(fault_));
}

core::MemberReport DataDisk::report() const {
  if (io::Loop::now() < silent_until_) return {};
  const std::string disk =
      "the disk of the data directory of " + member_ + " (" + place_.data_dir + ") ";
  core::MemberReport all;
  if (full_ || reserve_->is_needed()) all.full_disk = disk + "is full";
  std::string text = about_disk();
  if (!damaged_.empty()) {
    text = "has damaged data: " + damaged_ +
           ", now set aside as damaged-*. Fettle goes on without that history. To do: check the "
           "disk, and then move those files away" +
           (text.empty() ? "" : ". The disk also " + text);
  }
  if (!text.empty()) all.problems[{core::HostProblem::Kind::Disk}] = disk + text;
  return all;
}

}  // namespace fettle::daemon
