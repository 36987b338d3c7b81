#include "io/loop/folder.h"

#include <fcntl.h>

#include <array>
#include <filesystem>
#include <ranges>

#include "io/loop/files.h"

namespace fettle::io {

std::string folder_of(const std::string& path) {
  const std::string folder = path.substr(0, path.rfind('/'));
  return folder.empty() ? "/" : folder;
}

std::string name_in_folder(const std::string& path) { return path.substr(path.rfind('/') + 1); }

Result<Folder> Folder::open(const std::string& path) {
  Folder folder(Descriptor(::open("/", O_PATH | O_DIRECTORY | O_CLOEXEC)), "");
  for (const auto part : std::views::split(path, '/')) {
    if (part.empty()) continue;
    FETTLE_TRY(folder, folder.enter(std::string(part.begin(), part.end())));
  }
  struct stat found{};
  if (fstat(folder.fd(), &found) != 0) return system_error("open " + path);
  if ((found.st_mode & S_IWOTH) != 0 && (found.st_mode & S_ISVTX) == 0) {
    return fail(Code::Refused, path + " is not safe to write: all users may replace its files");
  }
  return folder;
}

Result<Folder> Folder::enter(const std::string& name) const {
  const std::string path = path_ + "/" + name;
  const auto found = status_of(name);
  const bool is_link = found && S_ISLNK(found->st_mode);
  if (const std::string others = is_link ? who_could_change(path) : ""; !others.empty()) {
    return fail(Code::Refused, path + " is not safe to write: it is a link, and " + others);
  }
  Descriptor next(
      openat(fd(), name.c_str(), O_PATH | O_DIRECTORY | O_CLOEXEC | (is_link ? 0 : O_NOFOLLOW)));
  if (next.get() < 0) return system_error("open " + path);
  return Folder(std::move(next), path);
}

Result<Folder> Folder::make(const std::string& name) const {
  constexpr mode_t kMode = 0755;
  const bool is_new = mkdirat(fd(), name.c_str(), kMode) == 0;
  if (!is_new && errno != EEXIST) return system_error("create " + path_ + "/" + name);
  FETTLE_TRY(Folder made, enter(name));
  // The owner may have renamed another folder to that name meanwhile.
  std::error_code unknown;
  if (!is_new || !std::filesystem::is_empty(made.pinned("."), unknown)) return made;
  FETTLE_TRY(const struct stat above, status_of("."));
  const std::string self = made.pinned(".");
  if (chmod(self.c_str(), kMode) != 0 ||
      (geteuid() == 0 && chown(self.c_str(), above.st_uid, above.st_gid) != 0)) {
    return system_error("set the owner and mode of " + made.path());
  }
  return made;
}

std::string Folder::pinned(const std::string& name) const {
  return "/proc/self/fd/" + std::to_string(fd()) + "/" + name;
}

Result<struct stat> Folder::status_of(const std::string& name) const {
  struct stat found{};
  if (fstatat(fd(), name.c_str(), &found, AT_SYMLINK_NOFOLLOW) == 0) return found;
  return system_error("open " + path_ + "/" + name);
}

Result<std::string> Folder::read(const std::string& name, std::size_t bytes_max) const {
  const std::string path = path_ + "/" + name;
  const Descriptor file(openat(fd(), name.c_str(), O_RDONLY | O_NOFOLLOW | O_NONBLOCK | O_CLOEXEC));
  if (file.get() < 0 && errno == ELOOP) {
    return fail(Code::Invalid, path + " is a link; name the file itself");
  }
  struct stat found{};
  if (file.get() < 0 || fstat(file.get(), &found) != 0) return system_error("open " + path);
  if (!S_ISREG(found.st_mode)) return fail(Code::Invalid, path + " is not a regular file");
  std::string text;
  std::array<char, 16384> part{};
  while (text.size() <= bytes_max) {
    const ssize_t count = ::read(file.get(), part.data(), part.size());
    if (count < 0) return system_error("read " + path);
    if (count == 0) return text;
    text.append(part.data(), static_cast<std::size_t>(count));
  }
  return fail(Code::Invalid, path + " is larger than " + std::to_string(bytes_max) + " bytes");
}

Status Folder::create(const std::string& name, std::string_view bytes,
                      const struct stat& like) const {
  constexpr mode_t kPermissions = 0777, kPrivate = 0600;
  const std::string path = path_ + "/" + name;
  remove(name);
  const Descriptor file(
      openat(fd(), name.c_str(), O_WRONLY | O_CREAT | O_EXCL | O_CLOEXEC, kPrivate));
  if (file.get() < 0) return system_error("create " + path);
  while (!bytes.empty()) {
    const ssize_t count = write(file.get(), bytes.data(), bytes.size());
    if (count < 0) return system_error("write " + path);
    bytes.remove_prefix(static_cast<std::size_t>(count));
  }
  if (fchown(file.get(), like.st_uid, like.st_gid) != 0 ||
      fchmod(file.get(), like.st_mode & kPermissions) != 0) {
    return system_error("set the owner and mode of " + path);
  }
  if (fsync(file.get()) != 0) return system_error("fsync " + path);
  return {};
}

void Folder::remove(const std::string& name) const { unlinkat(fd(), name.c_str(), 0); }

}  // namespace fettle::io
