#include "store/reserve.h"

#include <fcntl.h>
#include <sys/stat.h>
#include <sys/statvfs.h>
#include <unistd.h>

#include <algorithm>
#include <cerrno>
#include <tuple>
#include <utility>

namespace fettle::store {

bool is_out_of_space(int error) { return error == ENOSPC || error == EDQUOT; }

Reserve::Reserve(std::string path) : path_(std::move(path)) { measure(); }

/// Only allocated blocks count: ZFS allocates none, and a copy of the file may be sparse.
void Reserve::measure() {
  constexpr std::int64_t kBlockBytes = 512;
  struct stat file{};
  const bool exists = lstat(path_.c_str(), &file) == 0 && S_ISREG(file.st_mode);
  const std::int64_t held = exists ? std::min(file.st_size, file.st_blocks * kBlockBytes) : 0;
  bytes_ = held / kStepBytes * kStepBytes;
}

void Reserve::refill() {
  const std::scoped_lock lock(mutex_);
  measure();
  const int file = open(path_.c_str(), O_RDWR | O_CREAT | O_CLOEXEC | O_NOFOLLOW, 0600);
  if (file < 0) return;
  struct statvfs disk{};
  std::ignore = fstatvfs(file, &disk);  // a failure leaves the sizes at zero
  const auto eighth = static_cast<std::int64_t>(disk.f_blocks * disk.f_frsize / 8);
  const auto available = static_cast<std::int64_t>(disk.f_bavail * disk.f_frsize);
  const std::int64_t wanted = std::min(kBytesMax, eighth / kStepBytes * kStepBytes);
  if (available + bytes_ >= 2 * wanted) {
    // Btrfs frees each allocation only as a whole.
    constexpr std::int64_t kPieceBytes = std::int64_t{1} << 20U;
    bool whole = true;
    for (std::int64_t at = bytes_; whole && at < wanted; at += kPieceBytes) {
      whole = fallocate(file, 0, at, std::min(kPieceBytes, wanted - at)) == 0;
    }
    needed_ = needed_ && !whole && is_out_of_space(errno);
    measure();
  }
  close(file);
}

bool Reserve::release() {
  const std::scoped_lock lock(mutex_);
  needed_ = true;
  measure();
  if (is_empty() || truncate(path_.c_str(), bytes_ - kStepBytes) != 0) return false;
  bytes_ -= kStepBytes;
  return true;
}

}  // namespace fettle::store
