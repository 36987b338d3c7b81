#include "directors/files/side_files.h"

#include <fcntl.h>

#include <cstdio>

#include "io/loop/folder.h"

namespace fettle::directors {
namespace {

constexpr const char* kSideName = ".fettle";
constexpr mode_t kPrivateMode = 0600;
constexpr mode_t kPublicMode = 0644;

bool is_side_file(const std::string& path) {
  return io::name_in_folder(io::folder_of(path)) == kSideName;
}

/// The folder that holds the side folder.
std::string main_folder(const std::string& path) {
  return io::folder_of(is_side_file(path) ? io::folder_of(path) : path);
}

struct stat own_with_mode(mode_t mode) {
  struct stat like{};
  like.st_mode = mode;
  like.st_uid = geteuid();
  like.st_gid = getegid();
  return like;
}

/// Explains the error that the unit's sandbox causes.
Status explained(Status status, const std::string& path) {
  if (!status && status.error().cause == ErrorCause::ReadOnly) {
    status.error().what += ". Add `ReadWritePaths=" + main_folder(path) +
                           "` with `systemctl edit fettled`, and restart fettled";
  }
  return status;
}

struct OwnedFolders {
  io::Folder main;
  io::Folder side;
};

Result<io::Folder> open_or_make(const std::string& path) {
  auto folder = io::Folder::open(path);
  if (folder || folder.error().code != Code::NotFound) return folder;
  FETTLE_TRY(const io::Folder above, io::Folder::open(io::folder_of(path)));
  return above.make(io::name_in_folder(path));
}

/// Others may list both: Traefik gives up at a folder that it cannot list.
Result<OwnedFolders> folders_of(const std::string& path) {
  FETTLE_TRY(io::Folder main, open_or_make(main_folder(path)));
  FETTLE_TRY(io::Folder side, main.make(kSideName));
  if (!side.status_of(".gitignore")) {
    FETTLE_CHECK(side.create(".gitignore", "*\n", own_with_mode(kPublicMode)));
  }
  return OwnedFolders{.main = std::move(main), .side = std::move(side)};
}

Status replace_in_folders(const std::string& path, std::string_view text) {
  FETTLE_TRY(const OwnedFolders folders, folders_of(path));
  const io::Folder& folder = is_side_file(path) ? folders.side : folders.main;
  const std::string name = io::name_in_folder(path);
  const std::string next = name + ".next";
  struct stat like = own_with_mode(is_side_file(path) ? kPrivateMode : kPublicMode);
  if (const auto old = folder.status_of(name); old && !is_side_file(path)) {
    if (!S_ISREG(old->st_mode)) return fail(Code::Refused, path + " is not a regular file");
    like = *old;
  }
  FETTLE_CHECK(folders.side.create(next, text, like));
  if (renameat(folders.side.fd(), next.c_str(), folder.fd(), name.c_str()) != 0) {
    return io::system_error("replace " + path);
  }
  const io::Descriptor readable(openat(folder.fd(), ".", O_RDONLY | O_CLOEXEC));
  if (fsync(readable.get()) != 0) return io::system_error("fsync the folder of " + path);
  return {};
}

Status write_trial_file(const std::string& path) {
  FETTLE_TRY(const OwnedFolders folders, folders_of(path));
  const std::string name = io::name_in_folder(path);
  const auto like = folders.main.status_of(name).value_or(own_with_mode(kPrivateMode));
  const Status written = folders.side.create(name + ".next", "\n", like);
  folders.side.remove(name + ".next");
  if (!written || faccessat(folders.main.fd(), ".", W_OK, AT_EACCESS) == 0) return written;
  return io::system_error("write in " + folders.main.path());
}

}  // namespace

std::string side_file(const std::string& path, std::string_view ending) {
  return path.substr(0, path.rfind('/') + 1) + kSideName + "/" + io::name_in_folder(path) +
         std::string(ending);
}

Result<std::string> read_owned(const std::string& path) {
  const auto folder = io::Folder::open(io::folder_of(path));
  if (folder) return folder->read(io::name_in_folder(path), kOwnedBytesMax);
  if (folder.error().code != Code::NotFound) return std::unexpected(folder.error());
  return fail(Code::NotFound, "open " + path + ": " + std::strerror(ENOENT));
}

Status replace_file(const std::string& path, std::string_view text) {
  return explained(replace_in_folders(path, text), path);
}

void remove_side_file(const std::string& path) {
  const auto folder = io::Folder::open(io::folder_of(path));
  if (folder) folder->remove(io::name_in_folder(path));
}

Status make_side_folder(const std::string& path) {
  const auto folders = folders_of(path);
  return folders ? Status{} : explained(std::unexpected(folders.error()), path);
}

Status try_writing(const std::string& path) { return explained(write_trial_file(path), path); }

}  // namespace fettle::directors
