// Folder: the private folder of one user's `fettle up`, and the lock that allows only one at a
// time. If the folder's disk is full or read-only at a start, one in /dev/shm stands in for it, and
// all commands find that until a later start is on the disk again. All calls block.
#pragma once

#include <memory>
#include <optional>
#include <vector>

#include "base/result.h"
#include "cli/up/paths.h"
#include "io/loop/descriptor.h"

namespace fettle::cli::up {

/// $FETTLE_UP_DIR, or else /tmp/fettle-up-UID. That is the same in each of the user's shells, which
/// $XDG_RUNTIME_DIR and $TMPDIR are not.
Paths paths_of_user();

/// The folder in that variable, or else `in_home` in the user's home.
std::string user_folder(const char* variable, const std::string& in_home);
std::string state_home();
/// In a container, whose variables belong to the engine. Call it before any thread starts.
void use_state_home(const std::string& folder);
/// In state_home(), which no cleaner of temporary files touches. Invalid: it is no name.
Result<Paths> paths_of_name(const std::string& name);
/// Of all names that have a folder, sorted.
std::vector<Paths> paths_of_all_names();

/// It is this user's alone.
bool is_private(const std::string& folder);
/// Of Paths::home().
Status make_private(const Paths& paths);

/// Where fettled keeps its data while it cannot write to Paths::data().
std::string memory_for_data(const Paths& paths);

/// The PID of the `fettle up` that holds this folder. Absent: none does, or the folder is not this
/// user's alone.
std::optional<int> holder_of(const Paths& paths);

/// While it lives, this process holds the folder. It removes its files at the end.
class Folder {
 public:
  /// Sets `paths` to the folder that can be written. Paths::run() is then empty. Conflict: another
  /// `fettle up` holds the folder.
  static Result<std::unique_ptr<Folder>> take(Paths& paths);

  explicit Folder(Paths paths) : paths_(std::move(paths)) {}
  ~Folder();
  Folder(const Folder&) = delete;
  Folder& operator=(const Folder&) = delete;
  Folder(Folder&&) = delete;
  Folder& operator=(Folder&&) = delete;

  /// Makes and locks the folder again if somebody has removed it.
  void renew();
  /// Keeps why this run ends in the lock's file, for last_run.h. Empty: an operator has ordered it.
  void record_end(const std::string& why) const;
  /// The previous holder ended without an order to, and did not remove its files.
  [[nodiscard]] bool was_abandoned() const { return was_abandoned_; }
  /// A sentence on why it is in memory. Empty: it is on the disk.
  [[nodiscard]] const std::string& about_disk() const { return about_disk_; }

 private:
  Status lock();
  [[nodiscard]] bool holds_lock() const;
  [[nodiscard]] Status make_inner_folders() const;

  bool was_abandoned_ = false;
  std::string about_disk_;
  Paths paths_;
  io::Descriptor folder_;
  io::Descriptor lock_;
};

}  // namespace fettle::cli::up
