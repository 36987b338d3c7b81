#include "io/host/followed_file.h"

#include <fcntl.h>
#include <sys/stat.h>
#include <unistd.h>

#include <filesystem>
#include <sstream>

#include "base/bytes.h"

namespace fettle::io {
namespace {

Result<Descriptor> open_without_links(const std::string& path) {
  Descriptor at;
  struct stat facts{};
  for (const auto& part : std::filesystem::path(path)) {
    Descriptor next(openat(at.get(), part.c_str(), O_PATH | O_NOFOLLOW | O_CLOEXEC));
    if (next.get() < 0 || fstat(next.get(), &facts) != 0) return system_error(path);
    if (S_ISLNK(facts.st_mode))
      return fail(Code::Refused, path + ": " + part.string() + " is a symbolic link");
    at = std::move(next);
  }
  if (!S_ISREG(facts.st_mode)) return fail(Code::Refused, path + " is no regular file");
  Descriptor file(
      open(("/proc/self/fd/" + std::to_string(at.get())).c_str(), O_RDONLY | O_CLOEXEC));
  if (file.get() < 0) return system_error(path);
  return file;
}

struct stat facts_of_open(const Descriptor& file) {
  struct stat facts{};
  fstat(file.get(), &facts);
  return facts;
}

std::string bytes_at(const Descriptor& file, off_t offset, std::size_t size) {
  std::string bytes(size, '\0');
  bytes.resize(std::size_t(std::max<ssize_t>(pread(file.get(), bytes.data(), size, offset), 0)));
  return bytes;
}

std::uint64_t mark_before(const Descriptor& file, off_t offset) {
  constexpr off_t kMarkBytes = 256;
  const off_t size = std::min(offset, kMarkBytes);
  return stable_hash(bytes_at(file, offset - size, std::size_t(size)));
}

/// Zero: its file system does not tell.
core::WallTime birth_of(const Descriptor& file) {
  struct statx facts{};
  if (statx(file.get(), "", AT_EMPTY_PATH, STATX_BTIME, &facts) != 0 ||
      (facts.stx_mask & STATX_BTIME) == 0)
    return {};
  return {(facts.stx_btime.tv_sec * 1000) + (facts.stx_btime.tv_nsec / 1'000'000)};
}

void split_between(const Descriptor& file, off_t from, off_t to, LineSplitter& lines,
                   const LineSplitter::Take& take) {
  constexpr off_t kBlockBytes = 65'536;
  for (; from < to; from += kBlockBytes)
    lines.add(bytes_at(file, from, std::size_t(std::min(kBlockBytes, to - from))), take);
}

}  // namespace

FollowedFile::FollowedFile(std::string path, const std::string& position) : path_(std::move(path)) {
  std::istringstream(position) >> inode_ >> offset_ >> mark_ >> read_at_.ms;
  offset_ = std::max<off_t>(offset_, 0);
}

std::string FollowedFile::end_of(const std::string& path) {
  const auto read =
      FollowedFile(path).read([](core::WallTime /*at*/, const std::string& /*line*/) {});
  return read ? read->position : "0 0 0 " + std::to_string(Loop::wall_now().ms);
}

std::string FollowedFile::later_of(const std::string& one, const std::string& other) {
  return FollowedFile("", one).read_at_ < FollowedFile("", other).read_at_ ? other : one;
}

Result<LogRead> FollowedFile::read(const TakeLine& take, core::WallTime started) {
  const core::WallTime now = Loop::wall_now();
  auto named = open_without_links(path_);
  if (file_.get() >= 0) drain(take, now);
  if (named) {
    const struct stat facts = facts_of_open(*named);
    // After a rotation, the writer stays with the old file until it has opened the new one.
    if (file_.get() < 0 || (facts.st_ino != inode_ && facts.st_size > 0))
      take_over(std::move(*named), take);
  }
  read_at_ = now;
  if (!named) return std::unexpected(named.error());
  if (started.ms != 0 && unread_beginning_ > 0) read_beginning(take, started);
  std::ostringstream position;
  position << inode_ << ' ' << offset_ << ' ' << mark_ << ' ' << now.ms;
  return LogRead{.position = position.str(), .skipped = std::exchange(skipped_, false)};
}

void FollowedFile::take_over(Descriptor file, const TakeLine& take) {
  const struct stat facts = facts_of_open(file);
  file_ = std::move(file);
  lines_ = {};
  if (std::exchange(inode_, facts.st_ino) != facts.st_ino) {
    unread_beginning_ = offset_ = read_at_.ms == 0 ? facts.st_size : 0;
    mark_ = mark_before(file_, offset_);
  }
  // What was written while nobody read gets its earliest time, so that it accuses no later process.
  drain(take, std::max(core::WallTime{read_at_.ms + 1}, birth_of(file_)));
}

void FollowedFile::drain(const TakeLine& take, core::WallTime at) {
  const off_t size = facts_of_open(file_).st_size;
  if (size < offset_ || mark_before(file_, offset_) != mark_) {
    offset_ = unread_beginning_ = 0;
    lines_ = {};
  }
  if (size - offset_ > kBehindBytesMax) {
    offset_ = size - kBehindBytesMax;
    lines_ = {};
    skipped_ = true;
  }
  split_between(file_, std::exchange(offset_, size), size, lines_, std::bind_front(take, at));
  mark_ = mark_before(file_, offset_);
}

void FollowedFile::read_beginning(const TakeLine& take, core::WallTime started) {
  const off_t end = std::exchange(unread_beginning_, 0);
  if (birth_of(file_) < started) return;
  skipped_ = skipped_ || end > kBehindBytesMax;
  LineSplitter lines;
  split_between(file_, 0, std::min(end, kBehindBytesMax), lines, std::bind_front(take, read_at_));
}

}  // namespace fettle::io
