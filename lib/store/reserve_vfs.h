// ReserveVfs: SQLite's default VFS, except that a write which the disk refuses for lack of space is
// repeated once the reserve has made room. SQLite sees it fail only when that is used up.
#pragma once

#include <sqlite3.h>

#include <string>

#include "store/reserve.h"

namespace fettle::store {

class ReserveVfs {
 public:
  /// Registers it under a name of its own. It must outlive the databases that use it.
  explicit ReserveVfs(Reserve& reserve);
  ~ReserveVfs();
  ReserveVfs(const ReserveVfs&) = delete;
  ReserveVfs& operator=(const ReserveVfs&) = delete;

  [[nodiscard]] const char* name() const { return name_.c_str(); }

 private:
  static int open(sqlite3_vfs* vfs, const char* path, sqlite3_file* file, int flags,
                  int* out_flags);

  Reserve& reserve_;
  std::string name_;
  sqlite3_vfs* default_;
  sqlite3_vfs vfs_;
};

}  // namespace fettle::store
