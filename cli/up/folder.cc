#include "cli/up/folder.h"

#include <fcntl.h>
#include <pwd.h>
#include <sys/file.h>
#include <sys/stat.h>
#include <sys/un.h>

#include <cstdlib>
#include <filesystem>
#include <format>
#include <set>

#include "base/bytes.h"
#include "base/text.h"
#include "core/model/words.h"
#include "io/host/room.h"
#include "io/loop/files.h"
#include "io/loop/folder.h"

namespace fettle::cli::up {
namespace {

constexpr mode_t kPrivateFolder = 0700;

std::string& chosen_state_home() {
  static std::string folder;
  return folder;
}

struct flock whole_file() {
  struct flock lock{};
  lock.l_type = F_WRLCK;
  lock.l_whence = SEEK_SET;
  return lock;
}

std::unexpected<Error> unusable(const Paths& paths, const std::string& why) {
  return fail(Code::Invalid,
              "The folder " + printable(paths.folder) + " cannot be used: " + why + ". Set " +
                  (paths.name.empty() ? "FETTLE_UP_DIR" : "XDG_STATE_HOME") + " to another one.");
}

/// Only an earlier `fettle up` makes the lock. Without it, `run` is somebody's own folder.
Status check_not_foreign(const Paths& paths) {
  std::error_code failed;
  if (std::filesystem::exists(paths.lock(), failed) ||
      !std::filesystem::exists(paths.run(), failed)) {
    return {};
  }
  return unusable(paths, "it has an entry `run` that is not from `fettle up`");
}

/// Begins the path of the stand-in of each folder in `parent`. With `ipc: host`, containers share
/// /dev/shm and have the same paths, so there the volume tells them apart.
std::string stand_ins_of(const std::string& parent) {
  struct stat volume{};
  if (!chosen_state_home().empty()) stat(chosen_state_home().c_str(), &volume);
  const auto hash = static_cast<std::uint32_t>(
      stable_hash(std::format("{} {} {}", std::filesystem::path(parent).lexically_normal().string(),
                              volume.st_dev, volume.st_ino)));
  return std::format("/dev/shm/fettle-{}-{:08x}-", geteuid(), hash);
}

Paths in_memory(const Paths& paths) {
  const std::string home = paths.home();
  return {.folder = stand_ins_of(io::folder_of(home)) + io::name_in_folder(home),
          .name = paths.name,
          .displaced = home,
          .has_home = is_private(home)};
}

/// Where the newest start was.
Paths where_it_started(const Paths& on_disk) {
  Paths stand_in = in_memory(on_disk);
  if (!is_private(stand_in.folder)) return on_disk;
  stand_in.has_home = stand_in.has_home && access((stand_in.folder + "/data").c_str(), F_OK) != 0;
  return stand_in;
}

/// Copies what one start leaves to the next. A file that cannot be written stays as it is.
void carry_over(const std::string& from, const std::string& to) {
  constexpr std::size_t kBytesMax = std::size_t{8} << 20U;
  if (!is_private(from) || !is_private(to)) return;
  for (const char* name : {"/engine.json", "/gateway.json", "/stopped", "/exited-for-gpu",
                           "/alert-outage", "/alert-gpu"}) {
    const auto bytes = io::read_file(from + name, kBytesMax);
    if (bytes) std::ignore = io::write_file_atomic(to + name, *bytes, kPrivateFile);
    if (!bytes && bytes.error().code == Code::NotFound) unlink((to + name).c_str());
  }
}

/// Makes Paths::folder. Returns the system's text if its disk is at fault, and else an empty one.
Result<std::string> make_folder_of(const Paths& paths) {
  if (paths.socket().size() >= sizeof(sockaddr_un::sun_path)) {
    return unusable(paths, "its path is too long for a socket");
  }
  std::error_code failed;
  if (!paths.name.empty()) std::filesystem::create_directories(io::folder_of(paths.folder), failed);
  if (!failed && mkdir(paths.folder.c_str(), kPrivateFolder) != 0 && errno != EEXIST)
    failed.assign(errno, std::generic_category());
  if (failed) {
    const int code = failed.value();
    if (code == ENOSPC || code == EDQUOT || code == EROFS || code == EIO) return failed.message();
    return unusable(paths, failed.message());
  }
  if (is_private(paths.folder)) return "";
  return unusable(paths, "it must be a folder of yours with mode 700, and no link");
}

std::unexpected<Error> held_by(const Paths& paths, int holder) {
  const std::string runs =
      " runs already" + (holder > 0 ? " (PID " + std::to_string(holder) + ")" : "");
  if (!paths.name.empty())
    return fail(Code::Conflict, paths.name + runs + ". Stop it first, or choose another --name.");
  return fail(Code::Conflict, "Your `fettle up`" + runs +
                                  ". Give each command a --name of its own. For a second one "
                                  "with URLs, set FETTLE_UP_DIR to another folder.");
}

/// Sets `paths` to the disk if that has room, and else to memory. Returns why it is memory.
Result<std::string> choose_place(Paths& paths) {
  constexpr std::uint64_t kBytesNeeded = std::uint64_t{256} << 10U;
  const Paths on_disk{paths.home(), paths.name};
  FETTLE_TRY(std::string why, make_folder_of(on_disk));
  const Paths stand_in = in_memory(on_disk);
  for (const Paths& one : {on_disk, stand_in}) {
    if (const auto holder = holder_of(one)) return held_by(one, *holder);
  }
  if (why.empty()) {
    const Status room = io::check_room(on_disk.folder, kBytesNeeded);
    if (!room) why = room.error().what;
  }
  std::error_code ignored;
  const bool was_in_memory = is_private(stand_in.folder);
  if (why.empty()) {
    carry_over(stand_in.folder, on_disk.folder);
    if (was_in_memory) std::filesystem::remove_all(stand_in.folder, ignored);
    paths = on_disk;
    return "";
  }
  if (const auto made = make_folder_of(stand_in); !made || !made->empty())
    return unusable(on_disk, why);
  if (!was_in_memory) carry_over(on_disk.folder, stand_in.folder);
  paths = where_it_started(on_disk);
  return why;
}

}  // namespace

bool is_private(const std::string& folder) {
  struct stat entry{};
  return lstat(folder.c_str(), &entry) == 0 && S_ISDIR(entry.st_mode) &&
         entry.st_uid == geteuid() && (entry.st_mode & (S_IRWXG | S_IRWXO)) == 0;
}

Status make_private(const Paths& paths) {
  const Paths on_disk{paths.home(), paths.name};
  FETTLE_TRY(const std::string why, make_folder_of(on_disk));
  if (why.empty()) return {};
  return unusable(on_disk, why);
}

std::string memory_for_data(const Paths& paths) { return in_memory(paths).folder + "+data"; }

std::string user_folder(const char* variable, const std::string& in_home) {
  if (const char* named = std::getenv(variable); named != nullptr && *named == '/') return named;
  const char* home = std::getenv("HOME");
  if (home != nullptr && *home == '/') return home + ("/" + in_home);
  const passwd* account = getpwuid(geteuid());
  return (account == nullptr ? "" : account->pw_dir) + ("/" + in_home);
}

std::string state_home() {
  return chosen_state_home().empty() ? user_folder("XDG_STATE_HOME", ".local/state")
                                     : chosen_state_home();
}

void use_state_home(const std::string& folder) { chosen_state_home() = folder; }

Result<Paths> paths_of_name(const std::string& name) {
  constexpr std::size_t kNameBytesMax = 32;
  if (!core::is_name(name) || name.size() > kNameBytesMax || std::isalnum(name.front()) == 0 ||
      name == "fettle") {
    return fail(Code::Invalid, "--name '" + printable(name) +
                                   "' is not valid. Use up to 32 letters, digits, '.', '_' and "
                                   "'-', with a letter or digit first. `fettle` is taken.");
  }
  return where_it_started({state_home() + "/fettle/" + name, name});
}

std::vector<Paths> paths_of_all_names() {
  const std::string parent = state_home() + "/fettle";
  std::set<std::string> names;
  for (const std::string& start : {parent + "/", stand_ins_of(parent)}) {
    for (const std::string& folder : io::glob(start + "*")) {
      if (folder.starts_with(start)) names.insert(folder.substr(start.size()));
    }
  }
  std::vector<Paths> all;
  for (const std::string& name : names) {
    const auto paths = paths_of_name(name);
    if (paths && is_private(paths->folder)) all.push_back(*paths);
  }
  return all;
}

Paths paths_of_user() {
  const char* named = std::getenv("FETTLE_UP_DIR");
  if (named == nullptr || *named == '\0')
    return where_it_started({"/tmp/fettle-up-" + std::to_string(geteuid())});
  std::error_code failed;
  std::string folder = std::filesystem::absolute(named, failed).lexically_normal();
  if (folder.size() > 1 && folder.ends_with('/')) folder.pop_back();
  return where_it_started({folder});
}

std::optional<int> holder_of(const Paths& paths) {
  if (!is_private(paths.folder)) return std::nullopt;
  const io::Descriptor file(open(paths.lock().c_str(), O_RDONLY | O_CLOEXEC | O_NONBLOCK));
  struct flock lock = whole_file();
  if (fcntl(file.get(), F_GETLK, &lock) != 0 || lock.l_type == F_UNLCK) return std::nullopt;
  return lock.l_pid;
}

Result<std::unique_ptr<Folder>> Folder::take(Paths& paths) {
  FETTLE_TRY(const std::string unwritable, choose_place(paths));
  FETTLE_CHECK(check_not_foreign(paths));
  auto folder = std::make_unique<Folder>(paths);
  FETTLE_CHECK(folder->lock());
  std::error_code failed;
  const bool was_stopped = std::filesystem::exists(paths.stopping(), failed);
  folder->was_abandoned_ = std::filesystem::remove_all(paths.run(), failed) > 0 && !was_stopped;
  FETTLE_CHECK(folder->make_inner_folders());
  if (const std::string copy = memory_for_data(paths); paths.name.empty() && is_private(copy))
    std::filesystem::remove_all(copy, failed);
  if (!unwritable.empty()) {
    folder->about_disk_ = std::format(
        "{} could not be written at the start: {}. Until its next start, `fettle up` keeps its "
        "files in memory, in {}.",
        printable(paths.home()), unwritable, printable(paths.folder));
  }
  return folder;
}

Status Folder::lock() {
  io::Descriptor file(open(paths_.lock().c_str(), O_RDWR | O_CREAT | O_CLOEXEC, kPrivateFile));
  if (file.get() < 0) return unusable(paths_, std::strerror(errno));
  const struct flock whole = whole_file();
  if (fcntl(file.get(), F_SETLK, &whole) != 0) {
    if (errno != EACCES && errno != EAGAIN) return unusable(paths_, std::strerror(errno));
    return held_by(paths_, holder_of(paths_).value_or(0));
  }
  lock_ = std::move(file);
  // systemd-tmpfiles removes old files from /tmp, but not from a folder with this lock.
  folder_ = io::Descriptor(open(paths_.folder.c_str(), O_RDONLY | O_DIRECTORY | O_CLOEXEC));
  flock(folder_.get(), LOCK_SH | LOCK_NB);
  return {};
}

/// It must not open the file: closing any descriptor of it would end the lock.
bool Folder::holds_lock() const {
  struct stat held{}, present{};
  return fstat(lock_.get(), &held) == 0 && stat(paths_.lock().c_str(), &present) == 0 &&
         held.st_dev == present.st_dev && held.st_ino == present.st_ino;
}

Status Folder::make_inner_folders() const {
  for (const std::string& inner : {paths_.run(), paths_.secrets()}) {
    if (mkdir(inner.c_str(), kPrivateFolder) != 0 && errno != EEXIST)
      return unusable(paths_, std::strerror(errno));
  }
  return {};
}

void Folder::renew() {
  if (holds_lock() || (make_folder_of(paths_) && lock())) std::ignore = make_inner_folders();
}

void Folder::record_end(const std::string& why) const {
  const std::string text = why.empty() ? "A command or a shutdown stopped it." : why;
  if (ftruncate(lock_.get(), 0) == 0)
    std::ignore = pwrite(lock_.get(), text.data(), text.size(), 0);
}

Folder::~Folder() {
  std::error_code failed;
  if (!holds_lock()) return;
  std::filesystem::remove_all(paths_.run(), failed);
  if (!paths_.displaced.empty()) carry_over(paths_.folder, paths_.displaced);
}

}  // namespace fettle::cli::up
