// Folder: the private folder of one user's `fettle up`, and the lock that allows only one at a
// time. All calls block.
#pragma once

#include <memory>
#include <optional>

#include "base/result.h"
#include "cli/up/paths.h"
#include "io/loop/descriptor.h"

namespace fettle::cli::up {

/// $FETTLE_UP_DIR, or else /tmp/fettle-up-UID. That is the same in each of the user's shells, which
/// $XDG_RUNTIME_DIR and $TMPDIR are not.
Paths paths_of_user();

/// The PID of the `fettle up` that holds this folder. Absent: none does, or the folder is not this
/// user's alone.
std::optional<int> holder_of(const Paths& paths);

/// While it lives, this process holds the folder. It removes its files at the end.
class Folder {
 public:
  /// Paths::run() is then empty. Conflict: another `fettle up` holds the folder.
  static Result<std::unique_ptr<Folder>> take(const Paths& paths);

  Folder(Paths paths, io::Descriptor folder, io::Descriptor lock);
  ~Folder();
  Folder(const Folder&) = delete;
  Folder& operator=(const Folder&) = delete;
  Folder(Folder&&) = delete;
  Folder& operator=(Folder&&) = delete;

 private:
  Paths paths_;
  io::Descriptor folder_;
  io::Descriptor lock_;
};

}  // namespace fettle::cli::up
