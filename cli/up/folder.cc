#include "cli/up/folder.h"

#include <fcntl.h>
#include <pwd.h>
#include <sys/file.h>
#include <sys/stat.h>
#include <sys/un.h>

#include <cstdlib>
#include <filesystem>

#include "base/text.h"
#include "core/model/words.h"
#include "io/loop/files.h"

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

}  // namespace

bool is_private(const std::string& folder) {
  struct stat entry{};
  return lstat(folder.c_str(), &entry) == 0 && S_ISDIR(entry.st_mode) &&
         entry.st_uid == geteuid() && (entry.st_mode & (S_IRWXG | S_IRWXO)) == 0;
}

Status make_private(const Paths& paths) {
  if (paths.socket().size() >= sizeof(sockaddr_un::sun_path)) {
    return unusable(paths, "its path is too long for a socket");
  }
  std::error_code ignored;
  if (!paths.name.empty())
    std::filesystem::create_directories(std::filesystem::path(paths.folder).parent_path(), ignored);
  if (mkdir(paths.folder.c_str(), kPrivateFolder) != 0 && errno != EEXIST) {
    return unusable(paths, std::strerror(errno));
  }
  if (is_private(paths.folder)) return {};
  return unusable(paths, "it must be a folder of yours with mode 700, and no link");
}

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
  return Paths{state_home() + "/fettle/" + name, name};
}

std::vector<Paths> paths_of_all_names() {
  std::vector<Paths> all;
  for (const std::string& folder : io::glob(state_home() + "/fettle/*")) {
    const auto paths = paths_of_name(folder.substr(folder.rfind('/') + 1));
    if (paths && is_private(folder)) all.push_back(*paths);
  }
  return all;
}

Paths paths_of_user() {
  const char* named = std::getenv("FETTLE_UP_DIR");
  if (named == nullptr || *named == '\0') return {"/tmp/fettle-up-" + std::to_string(geteuid())};
  std::error_code failed;
  std::string folder = std::filesystem::absolute(named, failed).lexically_normal();
  if (folder.size() > 1 && folder.ends_with('/')) folder.pop_back();
  return {folder};
}

std::optional<int> holder_of(const Paths& paths) {
  if (!is_private(paths.folder)) return std::nullopt;
  const io::Descriptor file(open(paths.lock().c_str(), O_RDONLY | O_CLOEXEC | O_NONBLOCK));
  struct flock lock = whole_file();
  if (fcntl(file.get(), F_GETLK, &lock) != 0 || lock.l_type == F_UNLCK) return std::nullopt;
  return lock.l_pid;
}

Result<std::unique_ptr<Folder>> Folder::take(const Paths& paths) {
  FETTLE_CHECK(make_private(paths));
  FETTLE_CHECK(check_not_foreign(paths));
  auto folder = std::make_unique<Folder>(paths);
  FETTLE_CHECK(folder->lock());
  std::error_code failed;
  const bool was_stopped = std::filesystem::exists(paths.stopping(), failed);
  folder->was_abandoned_ = std::filesystem::remove_all(paths.run(), failed) > 0 && !was_stopped;
  FETTLE_CHECK(folder->make_inner_folders());
  return folder;
}

Status Folder::lock() {
  io::Descriptor file(open(paths_.lock().c_str(), O_RDWR | O_CREAT | O_CLOEXEC, kPrivateFile));
  if (file.get() < 0) return unusable(paths_, std::strerror(errno));
  const struct flock whole = whole_file();
  if (fcntl(file.get(), F_SETLK, &whole) != 0) {
    if (errno != EACCES && errno != EAGAIN) return unusable(paths_, std::strerror(errno));
    const int holder = holder_of(paths_).value_or(0);
    const std::string runs =
        " runs already" + (holder > 0 ? " (PID " + std::to_string(holder) + ")" : "");
    if (!paths_.name.empty())
      return fail(Code::Conflict,
                  paths_.name + runs + ". Stop it first, or choose another --name.");
    return fail(Code::Conflict, "Your `fettle up`" + runs +
                                    ". Give each command a --name of its own. For a second one "
                                    "with URLs, set FETTLE_UP_DIR to another folder.");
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
  if (holds_lock() || (make_private(paths_) && lock())) std::ignore = make_inner_folders();
}

void Folder::record_end(const std::string& why) const {
  const std::string text = why.empty() ? "A command or a shutdown stopped it." : why;
  if (ftruncate(lock_.get(), 0) == 0)
    std::ignore = pwrite(lock_.get(), text.data(), text.size(), 0);
}

Folder::~Folder() {
  std::error_code failed;
  if (holds_lock()) std::filesystem::remove_all(paths_.run(), failed);
}

}  // namespace fettle::cli::up
