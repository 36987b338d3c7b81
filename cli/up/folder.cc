#include "cli/up/folder.h"

#include <fcntl.h>
#include <sys/file.h>
#include <sys/stat.h>
#include <sys/un.h>

#include <cstdlib>
#include <filesystem>

#include "base/text.h"

namespace fettle::cli::up {
namespace {

constexpr mode_t kPrivateFolder = 0700;
constexpr mode_t kPrivateFile = 0600;

bool is_private(const std::string& folder) {
  struct stat entry{};
  return lstat(folder.c_str(), &entry) == 0 && S_ISDIR(entry.st_mode) &&
         entry.st_uid == geteuid() && (entry.st_mode & (S_IRWXG | S_IRWXO)) == 0;
}

struct flock whole_file() {
  struct flock lock{};
  lock.l_type = F_WRLCK;
  lock.l_whence = SEEK_SET;
  return lock;
}

std::unexpected<Error> unusable(const Paths& paths, const std::string& why) {
  return fail(Code::Invalid, "The folder " + printable(paths.folder) + " cannot be used: " + why +
                                 ". Set FETTLE_UP_DIR to another one.");
}

Status make_private(const Paths& paths) {
  if (paths.socket().size() >= sizeof(sockaddr_un::sun_path)) {
    return unusable(paths, "its path is too long for a socket");
  }
  if (mkdir(paths.folder.c_str(), kPrivateFolder) != 0 && errno != EEXIST) {
    return unusable(paths, std::strerror(errno));
  }
  if (is_private(paths.folder)) return {};
  return unusable(paths, "it must be a folder of yours with mode 700, and no link");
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
  io::Descriptor file(open(paths.lock().c_str(), O_RDWR | O_CREAT | O_CLOEXEC, kPrivateFile));
  if (file.get() < 0) return unusable(paths, std::strerror(errno));
  const struct flock lock = whole_file();
  if (fcntl(file.get(), F_SETLK, &lock) != 0) {
    if (errno != EACCES && errno != EAGAIN) return unusable(paths, std::strerror(errno));
    const int holder = holder_of(paths).value_or(0);
    return fail(Code::Conflict,
                "Your `fettle up` runs already" +
                    (holder > 0 ? " (PID " + std::to_string(holder) + ")" : "") +
                    ". One serves several models. For a second one, set FETTLE_UP_DIR to another "
                    "folder.");
  }
  // systemd-tmpfiles removes old files from /tmp, but not from a folder with this lock.
  io::Descriptor folder(open(paths.folder.c_str(), O_RDONLY | O_DIRECTORY | O_CLOEXEC));
  flock(folder.get(), LOCK_SH | LOCK_NB);
  std::error_code failed;
  std::filesystem::remove_all(paths.run(), failed);
  for (const std::string& inner : {paths.run(), paths.secrets()}) {
    if (mkdir(inner.c_str(), kPrivateFolder) != 0) return unusable(paths, std::strerror(errno));
  }
  return std::make_unique<Folder>(paths, std::move(folder), std::move(file));
}

Folder::Folder(Paths paths, io::Descriptor folder, io::Descriptor lock)
    : paths_(std::move(paths)), folder_(std::move(folder)), lock_(std::move(lock)) {}

Folder::~Folder() {
  std::error_code failed;
  std::filesystem::remove_all(paths_.run(), failed);
}

}  // namespace fettle::cli::up
