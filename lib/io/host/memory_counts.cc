#include "io/host/memory_counts.h"

#include <unistd.h>

#include <algorithm>

#include "io/host/proc_files.h"
#include "io/host/process_stat.h"
#include "io/loop/files.h"

namespace fettle::io {
namespace {

constexpr std::size_t kCountsBytesMax = 65'536;

std::optional<std::uint64_t> kills_in(const std::string& path) {
  constexpr std::string_view kName = "\noom_kill ";
  const std::string text = "\n" + read_file(path, kCountsBytesMax).value_or("");
  const std::size_t at = text.find(kName);
  if (at == std::string::npos) return std::nullopt;
  return leading_number(std::string_view(text).substr(at + kName.size()));
}

std::uint64_t host_memory_bytes() {
  return bytes_of_pages(static_cast<std::uint64_t>(std::max(sysconf(_SC_PHYS_PAGES), 0L)));
}

}  // namespace

std::string memory_group_of(pid_t pid, const std::string& name) {
  for (const auto& [controllers, path] : control_groups_of(pid)) {
    const std::size_t named = path.find(name);
    if (named == std::string::npos || (!controllers.empty() && controllers != "memory")) continue;
    std::string folder = "/sys/fs/cgroup/" + controllers + path.substr(0, path.find('/', named));
    if (read_memory_counts(folder).own_kills) return folder;
  }
  return "";
}

core::MemoryCounts read_memory_counts(const std::string& group) {
  core::MemoryCounts counts{.host_kills = kills_in("/proc/vmstat")};
  if (group.empty()) return counts;
  counts.own_kills = kills_in(group + "/memory.events");
  const bool is_version_1 = !counts.own_kills;
  if (is_version_1) counts.own_kills = kills_in(group + "/memory.oom_control");
  const std::string file = group + (is_version_1 ? "/memory.limit_in_bytes" : "/memory.max");
  const std::uint64_t limit = leading_number(read_file(file, kCountsBytesMax).value_or(""));
  if (limit < host_memory_bytes()) counts.limit = limit;
  return counts;
}

std::optional<core::MemoryHolder> largest_other_process(const std::vector<pid_t>& own) {
  std::optional<core::MemoryHolder> largest;
  for (const pid_t pid : all_processes()) {
    const auto stat = stat_of(pid);
    if (!stat || stat->dying || std::ranges::count(own, pid) > 0) continue;
    if (!largest || stat->resident_bytes > largest->bytes)
      largest = {stat->name, pid, stat->resident_bytes, host_memory_bytes()};
  }
  return largest;
}

}  // namespace fettle::io
