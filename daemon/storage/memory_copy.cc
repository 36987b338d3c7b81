#include "daemon/storage/memory_copy.h"

#include <fcntl.h>
#include <sys/file.h>
#include <sys/stat.h>

#include <array>
#include <cstdio>
#include <filesystem>

#include "base/bytes.h"
#include "daemon/common/log.h"
#include "directors/held.h"
#include "io/host/room.h"
#include "io/loop/files.h"
#include "io/loop/folder.h"
#include "store/disk.h"

namespace fettle::daemon {
namespace {

/// What fettled writes while it runs. Other files of the data directory may be an operator's.
constexpr std::array kCopiedFiles{"group.db",  "group.db-wal",      "group.db-superblock",
                                  "host.db",   "host.db-wal",       "host.db-superblock",
                                  "baselines", "gateway-served",    "good-starts",
                                  "gpus",      "log-positions",     "open-alerts",
                                  "outages",   "own-repair",        "takeover-copy",
                                  "watches",   directors::kHeldFile};
constexpr const char* kOriginFile = "/origin";
constexpr const char* kCompleteFile = "/complete";
/// In the data directory. It has a whole copy, in which an empty file stands for a missing one.
constexpr const char* kReturningFolder = "/returning";
constexpr std::size_t kSuperblockBytesMax = 65'536;

std::uint64_t bytes_of_data_in(const std::string& folder) {
  std::uint64_t sum = 0;
  for (const char* name : kCopiedFiles) {
    std::error_code missing;
    const std::uint64_t bytes = std::filesystem::file_size(folder + "/" + name, missing);
    if (!missing) sum += bytes;
  }
  return sum;
}

Status stage_return(const std::string& from, const std::string& to) {
  if (mkdir(to.c_str(), S_IRWXU) != 0) return io::system_error("mkdir " + to);
  std::vector<std::string> paths = io::glob(from + "/" + kDamagedPrefix + "*");
  for (const char* name : kCopiedFiles) paths.push_back(from + "/" + name);
  for (const std::string& path : paths) {
    const auto bytes = io::read_file(path, kDecodeBytesMax);
    if (!bytes && bytes.error().code != Code::NotFound) return std::unexpected(bytes.error());
    FETTLE_CHECK(io::write_file_atomic(to + "/" + io::name_in_folder(path), bytes.value_or(""),
                                       S_IRUSR | S_IWUSR));
  }
  return store::host_disk().sync_folder_of(to + "/");
}

}  // namespace

Status MemoryCopy::lock() {
  if (folder_lock_.get() >= 0) return {};
  if (mkdir(folder_.c_str(), S_IRWXU) != 0 && errno != EEXIST)
    return io::system_error("mkdir " + folder_);
  io::Descriptor folder(open(folder_.c_str(), O_RDONLY | O_DIRECTORY | O_NOFOLLOW | O_CLOEXEC));
  struct stat entry{};
  if (fstat(folder.get(), &entry) != 0 || entry.st_uid != geteuid() ||
      (entry.st_mode & (S_IRWXG | S_IRWXO)) != 0)
    return fail(Code::Io, folder_ + " is not a private folder of this user");
  // `fettle release`, a recovery and another fettled all take this file's lock.
  io::Descriptor data(open((data_dir_ + "/host.db-superblock").c_str(), O_RDONLY | O_CLOEXEC));
  for (const int held : {folder.get(), data.get()}) {
    if (flock(held, LOCK_EX | LOCK_NB) != 0 && errno == EWOULDBLOCK)
      return fail(Code::Conflict, data_dir_ + " is in use by another process");
  }
  folder_lock_ = std::move(folder);
  data_lock_ = std::move(data);
  return {};
}

/// Each transaction changes a superblock.
std::string MemoryCopy::origin() const {
  std::string all = data_dir_;
  for (const char* name : {"/group.db-superblock", "/host.db-superblock"})
    all += io::read_file(data_dir_ + name, kSuperblockBytesMax).value_or("");
  return std::to_string(stable_hash(all));
}

bool MemoryCopy::is_current() const {
  return io::read_file(folder_ + kOriginFile, kSuperblockBytesMax).value_or("") == origin();
}

bool MemoryCopy::is_complete() const {
  return access((folder_ + kCompleteFile).c_str(), F_OK) == 0;
}

Status MemoryCopy::copy_data() const {
  if (bytes_of_data_in(data_dir_) > kBytesMax) return fail(Code::Busy, "it is too large");
  if (access((data_dir_ + kReturningFolder).c_str(), F_OK) == 0)
    return fail(Code::Io, "it is partly replaced by an earlier copy");
  for (const char* name : kCopiedFiles) {
    const auto bytes = io::read_file(data_dir_ + "/" + name, kBytesMax);
    if (!bytes && bytes.error().code == Code::NotFound) continue;
    if (!bytes) return std::unexpected(bytes.error());
    FETTLE_CHECK(io::write_file_atomic(folder_ + "/" + name, *bytes, S_IRUSR | S_IWUSR));
  }
  return io::write_file_atomic(folder_ + kCompleteFile, "", S_IRUSR | S_IWUSR);
}

Status MemoryCopy::make(bool with_data) const {
  unlink((folder_ + kOriginFile).c_str());
  for (const std::string& path : io::glob(folder_ + "/*")) unlink(path.c_str());
  if (const Status copied = with_data ? copy_data() : Status{}; !copied) {
    log::warn("data.not_copied " + data_dir_ + ": " + copied.error().what);
    return make(false);
  }
  return io::write_file_atomic(folder_ + kOriginFile, origin(), S_IRUSR | S_IWUSR);
}

Status MemoryCopy::check_disk() const {
  constexpr std::uint64_t kSpareBytes = std::uint64_t{256} << 10U;
  std::error_code failed;
  std::filesystem::create_directories(data_dir_, failed);
  if (failed) return fail(Code::Io, failed.message());
  return io::check_room(data_dir_, bytes_of_data_in(folder_) + kSpareBytes);
}

Status MemoryCopy::begin_return() const {
  FETTLE_CHECK(finish_return());
  const std::string whole = data_dir_ + kReturningFolder;
  const std::string partial = whole + ".new";
  std::error_code ignored;
  std::filesystem::remove_all(partial, ignored);
  Status staged = stage_return(folder_, partial);
  if (staged && std::rename(partial.c_str(), whole.c_str()) != 0)
    staged = io::system_error("rename to " + whole);
  if (!staged) std::filesystem::remove_all(partial, ignored);
  return staged;
}

Status MemoryCopy::finish_return() const {
  const std::string whole = data_dir_ + kReturningFolder;
  if (access(whole.c_str(), F_OK) != 0) return {};
  FETTLE_CHECK(store::host_disk().sync_folder_of(whole));
  for (const std::string& path : io::glob(whole + "/*")) {
    const std::string target = data_dir_ + "/" + io::name_in_folder(path);
    if (std::error_code unknown; std::filesystem::file_size(path, unknown) != 0) {
      if (std::rename(path.c_str(), target.c_str()) != 0)
        return io::system_error("rename to " + target);
    } else if ((unlink(target.c_str()) != 0 && errno != ENOENT) || unlink(path.c_str()) != 0) {
      return io::system_error("remove " + target);
    }
  }
  if (rmdir(whole.c_str()) != 0) return io::system_error("remove " + whole);
  return store::host_disk().sync_folder_of(whole);
}

void MemoryCopy::remove() {
  std::error_code ignored;
  if (folder_lock_.get() >= 0) std::filesystem::remove_all(folder_, ignored);
  folder_lock_.reset();
  data_lock_.reset();
}

}  // namespace fettle::daemon
