#include "daemon/work/gateway/uptime_file.h"

#include <fcntl.h>
#include <sys/stat.h>
#include <unistd.h>

#include <array>

namespace fettle::daemon {
namespace {

constexpr std::int64_t kMsInSecond = 1000, kNsInMs = 1'000'000;

core::WallTime modified_at(const std::string& path) {
  struct stat file{};
  if (stat(path.c_str(), &file) != 0) return {};
  return {(file.st_mtim.tv_sec * kMsInSecond) + (file.st_mtim.tv_nsec / kNsInMs)};
}

/// A time that cannot be renewed is removed: it would be taken for the start of a downtime.
void set_modified_at(const std::string& path, core::WallTime at) {
  const timespec time{.tv_sec = at.ms / kMsInSecond, .tv_nsec = at.ms % kMsInSecond * kNsInMs};
  const std::array<timespec, 2> times{time, time};
  const int file = open(path.c_str(), O_WRONLY | O_CREAT | O_CLOEXEC | O_NOFOLLOW, 0600);
  if (file < 0 || futimens(file, times.data()) != 0) unlink(path.c_str());
  if (file >= 0) close(file);
}

}  // namespace

UptimeFile::UptimeFile(io::Loop& loop, io::Worker& files, const std::string& data_dir)
    : loop_(loop),
      files_(files),
      path_(data_dir + "/gateway-served"),
      uptime_(modified_at(path_)) {}

UptimeFile::~UptimeFile() {
  if (uptime_.served() != core::WallTime{}) set_modified_at(path_, uptime_.served());
}

void UptimeFile::responded(core::WallTime started) {
  uptime_.responded(io::Loop::wall_now(), started);
  if (io::Loop::now() < due_) return;
  due_ = io::Loop::now() + kSaveEvery;
  files_.submit(loop_, [path = path_, at = uptime_.served()] { set_modified_at(path, at); }, {});
}

void UptimeFile::forget() {
  if (uptime_.served() == core::WallTime{}) return;
  uptime_ = core::GatewayUptime();
  files_.submit(loop_, [path = path_] { unlink(path.c_str()); }, [] {});
}

}  // namespace fettle::daemon
