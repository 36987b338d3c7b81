#include "store/reserve_vfs.h"

#include <cerrno>
#include <new>

namespace fettle::store {
namespace {

/// A file's own copy of the default methods. It lies behind the default VFS's part of the file.
struct RetryingMethods {
  sqlite3_io_methods methods;
  decltype(sqlite3_io_methods::xWrite) default_write;
  Reserve* reserve;
};

int write_with_reserve(sqlite3_file* file, const void* bytes, int size, sqlite3_int64 offset) {
  const auto* own = reinterpret_cast<const RetryingMethods*>(file->pMethods);
  while (true) {
    const int result = own->default_write(file, bytes, size, offset);
    const bool full =
        result == SQLITE_FULL || (result == SQLITE_IOERR_WRITE && is_out_of_space(errno));
    if (!full) return result;
    if (!own->reserve->release()) return SQLITE_FULL;
  }
}

}  // namespace

ReserveVfs::ReserveVfs(Reserve& reserve)
    : reserve_(reserve),
      name_("reserve-" + std::to_string(reinterpret_cast<std::uintptr_t>(this))),
      default_(sqlite3_vfs_find(nullptr)),
      vfs_(*default_) {
  vfs_.zName = name();
  vfs_.pAppData = this;
  vfs_.szOsFile += static_cast<int>(sizeof(RetryingMethods));
  vfs_.xOpen = open;
  sqlite3_vfs_register(&vfs_, 0);
}

ReserveVfs::~ReserveVfs() { sqlite3_vfs_unregister(&vfs_); }

int ReserveVfs::open(sqlite3_vfs* vfs, const char* path, sqlite3_file* file, int flags,
                     int* out_flags) {
  const auto* self = static_cast<ReserveVfs*>(vfs->pAppData);
  // XFS needs some free space even for an empty file. SQLite does not keep that errno.
  constexpr int kStepsMax = 128;
  int result = SQLITE_OK;
  for (int steps = 0; steps < kStepsMax; ++steps) {
    result = self->default_->xOpen(self->default_, path, file, flags, out_flags);
    const bool log_is_refused = result == SQLITE_CANTOPEN && (flags & SQLITE_OPEN_WAL) != 0;
    if (!log_is_refused || !self->reserve_.release()) break;
  }
  if (result != SQLITE_OK) return result;
  auto* own = new (reinterpret_cast<char*>(file) + self->default_->szOsFile)
      RetryingMethods{*file->pMethods, file->pMethods->xWrite, &self->reserve_};
  own->methods.xWrite = write_with_reserve;
  file->pMethods = &own->methods;
  return SQLITE_OK;
}

}  // namespace fettle::store
