#include "io/host/log_spool.h"

#include <fcntl.h>
#include <sys/mman.h>
#include <sys/resource.h>
#include <sys/stat.h>

#include <algorithm>
#include <cstdlib>
#include <tuple>

#include "io/host/proc_files.h"

namespace fettle::io {

LogSpool::LogSpool() {
  // Holes count towards a limit of the file size, at which the kernel would end this process.
  if (rlimit limit{}; getrlimit(RLIMIT_FSIZE, &limit) == 0 && limit.rlim_cur == RLIM_INFINITY)
    memory_ = Descriptor(memfd_create("engine-output", MFD_CLOEXEC));
}

void LogSpool::add(core::WallTime at, const std::string& line) {
  unwritten_.append(std::to_string(at.ms)).append(" ").append(line).append("\n");
  std::replace(unwritten_.end() - std::ssize(line) - 1, unwritten_.end(), '\0', ' ');
}

void LogSpool::flush() {
  constexpr off_t kHoleBytes = 65'536;
  if (unwritten_.empty()) return;
  // A failed write leaves a hole, which readers report.
  std::ignore = pwrite(memory_.get(), unwritten_.data(), unwritten_.size(), size_);
  const off_t before = std::exchange(size_, size_ + std::ssize(unwritten_));
  unwritten_.clear();
  if (size_ > kBytesMax && size_ / kHoleBytes != before / kHoleBytes)
    fallocate(memory_.get(), FALLOC_FL_PUNCH_HOLE | FALLOC_FL_KEEP_SIZE, 0, size_ - kBytesMax);
}

std::string LogSpool::path() const {
  if (memory_.get() < 0) return "";
  return "/proc/" + std::to_string(getpid()) + "/fd/" + std::to_string(memory_.get());
}

Result<LogRead> read_spool(const std::string& path, const std::string& position,
                           core::WallTime started, const TakeLine& take) {
  if (path.empty()) return fail(Code::Io, "`fettle up` cannot keep the output; check `ulimit -f`");
  const Descriptor memory(open(path.c_str(), O_RDONLY | O_CLOEXEC));
  struct stat facts{};
  if (memory.get() < 0 || fstat(memory.get(), &facts) != 0) return system_error(path);
  const std::string name = path + " " + std::to_string(facts.st_ino) + " ";
  const bool resumes = position.starts_with(name);
  const off_t wanted = resumes ? std::strtoll(&position[name.size()], nullptr, 10) : 0;
  const off_t from =
      std::clamp(wanted, std::max<off_t>(facts.st_size - LogSpool::kBytesMax, 0), facts.st_size);
  std::string bytes(std::size_t(facts.st_size - from), '\0');
  if (pread(memory.get(), bytes.data(), bytes.size(), from) < 0) return system_error(path);
  bytes.resize(bytes.rfind('\n') + 1);
  LogRead read{name + std::to_string(from + std::ssize(bytes)), started};
  bool is_cut = from > wanted;
  for (const std::string_view line : split_at(bytes, '\n')) {
    if (std::exchange(is_cut, false) || line.contains('\0')) {
      read.skipped = true;
      continue;
    }
    const std::size_t space = line.find(' ');
    const core::WallTime at{std::strtoll(std::string(line.substr(0, space)).c_str(), nullptr, 10)};
    if (resumes || at >= started) take(at, std::string(line.substr(space + 1)));
  }
  return read;
}

}  // namespace fettle::io
