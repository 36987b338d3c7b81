#include "io/host/process_stat.h"

#include <fcntl.h>
#include <unistd.h>

#include <array>
#include <cerrno>
#include <csignal>
#include <vector>

#include "io/host/proc_files.h"

namespace fettle::io {

Result<ProcessStat> parse_stat(std::string_view text) {
  // Fields have their numbers of proc_pid_stat(5).
  constexpr std::size_t kFirstField = 3;  // behind the name
  constexpr std::size_t kLastField = 52;
  constexpr std::uint64_t kExiting = 0x4;     // PF_EXITING
  constexpr std::uint64_t kSignaled = 0x400;  // PF_SIGNALED: also set while a core is dumped
  constexpr std::uint64_t kKillPending = 1U << (SIGKILL - 1U);

  // The name may hold parentheses and spaces, so it ends at the last parenthesis.
  const std::size_t name_begin = text.find('(');
  const std::size_t name_end = text.rfind(") ");
  if (name_end == std::string_view::npos || name_begin > name_end) return fail(Code::Corrupt, "");
  const std::vector<std::string_view> fields = split_at(text.substr(name_end + 2), ' ');
  if (fields.size() <= kLastField - kFirstField) return fail(Code::Corrupt, "");
  const auto field = [&](std::size_t number) {
    return leading_number(fields[number - kFirstField]);
  };
  return ProcessStat{
      .name = std::string(text.substr(name_begin + 1, name_end - name_begin - 1)),
      .state = text[name_end + 2],
      .dying = (field(9) & (kExiting | kSignaled)) != 0 || (field(31) & kKillPending) != 0,
      .parent = static_cast<pid_t>(field(4)),
      .minor_faults = field(10),
      .major_faults = field(12),
      .own_cpu_ticks = field(14) + field(15),
      .cpu_ticks = field(14) + field(15) + field(16) + field(17),
      .threads = field(20),
      .began_ticks = field(22),
      .virtual_bytes = field(23),
      .resident_bytes = bytes_of_pages(field(24)),
      .wait_status = static_cast<int>(field(kLastField))};
}

Result<ProcessStat> stat_of(pid_t pid) {
  return read_stat(AT_FDCWD, "/proc/" + std::to_string(pid) + "/stat");
}

Result<ProcessStat> read_stat(int folder, const std::string& path) {
  const Descriptor file(openat(folder, path.c_str(), O_RDONLY | O_CLOEXEC));
  if (file.get() < 0) return proc_failure();
  return read_stat(file);
}

Result<ProcessStat> read_stat(const Descriptor& file) {
  std::array<char, 2048> bytes{};
  const ssize_t count = pread(file.get(), bytes.data(), bytes.size(), 0);
  if (count < 0) return proc_failure();
  return parse_stat({bytes.data(), static_cast<std::size_t>(count)});
}

std::unexpected<Error> proc_failure() {
  return fail(errno == ENOENT || errno == ESRCH ? Code::NotFound : Code::Io, "");
}

}  // namespace fettle::io
