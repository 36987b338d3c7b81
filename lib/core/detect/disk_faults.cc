#include "core/detect/disk_faults.h"

#include <algorithm>

namespace fettle::core {
namespace {

bool is_short(std::uint64_t free, std::uint64_t total, std::uint64_t percent, std::uint64_t enough,
              bool was_short) {
  const double limit = std::min(static_cast<double>(total) * static_cast<double>(percent) / 100,
                                static_cast<double>(enough));
  return static_cast<double>(free) < (was_short ? 1.5 * limit : limit);
}

}  // namespace

std::string_view to_string(DiskFault fault) {
  switch (fault) {
    case DiskFault::None:
      break;
    case DiskFault::FewInodes:
      return "has few inodes left";
    case DiskFault::NearlyFull:
      return "is nearly full";
    case DiskFault::ReadOnly:
      return "turned read-only";
  }
  return "";
}

DiskFaults::Known& DiskFaults::known_of(const FileSystem& disk) {
  if (devices_.size() >= kDevicesMax && !devices_.contains(disk.device)) devices_.clear();
  return devices_[disk.device];
}

bool DiskFaults::is_full(const FileSystem& disk) {
  constexpr std::uint64_t kFullBelowBytes = std::uint64_t{16} << 20U;
  if (disk.read_only || disk.read_only_mount) return false;
  bool& full = known_of(disk).full;
  full = is_short(disk.free_bytes, disk.bytes, 1, kFullBelowBytes, full);
  return full || (disk.inodes > 0 && disk.free_inodes == 0);
}

DiskFault DiskFaults::evaluate(const FileSystem& disk) {
  Known& known = known_of(disk);
  if (disk.failed) return DiskFault::ReadOnly;
  if (disk.read_only) {
    return known.was_writable && !limits_.may_be_read_only ? DiskFault::ReadOnly : DiskFault::None;
  }
  known.was_writable = true;
  if (disk.read_only_mount) return DiskFault::None;  // nothing is written through it
  known.few_bytes = is_short(disk.free_bytes, disk.bytes, limits_.free_percent, limits_.free_bytes,
                             known.few_bytes);
  known.few_inodes = is_short(disk.free_inodes, disk.inodes, limits_.free_percent,
                              DiskLimits::kInodes, known.few_inodes);
  if (known.few_bytes) return DiskFault::NearlyFull;
  return known.few_inodes ? DiskFault::FewInodes : DiskFault::None;
}

}  // namespace fettle::core
