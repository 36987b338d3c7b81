#include "io/host/room.h"

#include <fcntl.h>
#include <sys/stat.h>
#include <sys/statvfs.h>
#include <unistd.h>

#include <cerrno>
#include <cstdlib>
#include <cstring>

#include "io/loop/descriptor.h"

namespace fettle::io {

Status check_room(const std::string& folder, std::uint64_t bytes) {
  constexpr fsfilcnt_t kInodesNeeded = 32;
  constexpr std::size_t kPieceBytes = std::size_t{64} << 10U;
  const auto refused = [](int code) { return fail(Code::Io, std::strerror(code)); };
  std::string path = folder + "/room-XXXXXX";
  const Descriptor file(mkostemp(path.data(), O_CLOEXEC));
  if (file.get() < 0) return refused(errno);
  unlink(path.c_str());
  // A file system that does not count inodes or blocks reports a total of 0.
  if (struct statvfs disk{}; fstatvfs(file.get(), &disk) == 0) {
    if ((disk.f_files > 0 && disk.f_ffree < kInodesNeeded) ||
        (disk.f_blocks > 0 && disk.f_bfree * disk.f_frsize < bytes))
      return refused(ENOSPC);
  }
  const std::string piece(kPieceBytes, 'x');
  for (std::uint64_t written = 0; written < bytes;) {
    const ssize_t count = write(file.get(), piece.data(), piece.size());
    if (count <= 0) return refused(count < 0 ? errno : ENOSPC);
    written += static_cast<std::uint64_t>(count);
  }
  // NFS reports a lack of room only when a descriptor is closed.
  if (const int twin = fcntl(file.get(), F_DUPFD_CLOEXEC, 0); twin >= 0 && close(twin) != 0)
    return refused(errno);
  return {};
}

}  // namespace fettle::io
