// DiskFaults: decides from measurements whether a file system is nearly full or has turned
// read-only. Pure.
#pragma once

#include <cstddef>
#include <cstdint>
#include <map>
#include <string>
#include <string_view>

#include "core/model/file_system.h"

namespace fettle::core {

/// From the mildest to the gravest.
enum class DiskFault : std::uint8_t { None, FewInodes, NearlyFull, ReadOnly };
/// `is nearly full`.
std::string_view to_string(DiskFault fault);

/// A resource is short when it is below both of its limits. So a large disk may be mostly full, and
/// a small one may have few bytes free.
struct DiskLimits {
  static constexpr std::uint64_t kInodes = 100'000;

  std::uint64_t free_percent = 5;  // of the bytes, and of the inodes
  std::uint64_t free_bytes = std::uint64_t{10} << 30U;
  bool may_be_read_only = false;
};

class DiskFaults {
 public:
  static constexpr std::size_t kDevicesMax = 64;

  explicit DiskFaults(const DiskLimits& limits) : limits_(limits) {}

  /// A shortage ends at one and a half times its limit.
  DiskFault evaluate(const FileSystem& disk);
  /// Whatever the limits are: it has less than both 1% and 16 MiB free, or no inode.
  bool is_full(const FileSystem& disk);

 private:
  struct Known {
    bool was_writable = false;
    bool few_bytes = false;
    bool few_inodes = false;
    bool full = false;
  };

  Known& known_of(const FileSystem& disk);

  DiskLimits limits_;
  std::map<std::string, Known> devices_;
};

}  // namespace fettle::core
