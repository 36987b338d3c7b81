#include "io/host/proc_files.h"

#include <unistd.h>

#include <charconv>
#include <filesystem>
#include <map>
#include <sstream>
#include <utility>

#include "io/host/process_stat.h"
#include "io/loop/files.h"

namespace fettle::io {

std::uint64_t leading_number(std::string_view text) {
  std::uint64_t number = 0;
  std::from_chars(text.data(), text.data() + text.size(), number);
  return number;
}

std::uint64_t bytes_of_pages(std::uint64_t pages) {
  return pages * static_cast<std::uint64_t>(sysconf(_SC_PAGESIZE));
}

std::vector<ControlGroup> parse_control_groups(std::string_view text) {
  std::vector<ControlGroup> groups;
  for (std::string_view line : split_at(text, '\n')) {  // number:controllers:path
    line.remove_prefix(line.find(':') + 1);
    const std::size_t colon = line.find(':');
    if (colon == std::string_view::npos) continue;
    groups.push_back({std::string(line.substr(0, colon)), std::string(line.substr(colon + 1))});
  }
  return groups;
}

std::string text_of_process(pid_t pid, const std::string& file) {
  constexpr std::size_t kBytesMax = std::size_t{1} << 20U;
  return read_file("/proc/" + std::to_string(pid) + "/" + file, kBytesMax).value_or("");
}

std::vector<std::string> arguments_of(pid_t pid) {
  const std::string text = text_of_process(pid, "cmdline");
  const std::vector<std::string_view> words = split_at(text, '\0');
  return {words.begin(), words.end()};
}

std::vector<pid_t> children_of(pid_t pid) {
  std::istringstream words(text_of_process(pid, "task/" + std::to_string(pid) + "/children"));
  std::vector<pid_t> children;
  for (pid_t child = 0; words >> child;) children.push_back(child);
  return children;
}

std::vector<ControlGroup> control_groups_of(pid_t pid) {
  return parse_control_groups(text_of_process(pid, "cgroup"));
}

std::optional<std::string> short_name_of(pid_t pid) {
  const std::string line = text_of_process(pid, "comm");
  if (!line.ends_with('\n')) return std::nullopt;
  return line.substr(0, line.size() - 1);
}

std::optional<uid_t> user_of(pid_t pid) {
  constexpr std::string_view kField = "\nUid:\t";
  const std::string status = text_of_process(pid, "status");
  const std::size_t at = status.find(kField);
  if (at == std::string::npos) return std::nullopt;
  return static_cast<uid_t>(leading_number(std::string_view(status).substr(at + kField.size())));
}

std::vector<pid_t> all_processes() {
  std::vector<pid_t> pids;
  std::error_code ignored;
  for (std::filesystem::directory_iterator entry("/proc", ignored), end; entry != end;
       entry.increment(ignored)) {
    const std::string name = entry->path().filename();
    pid_t pid = 0;
    const auto [rest, error] = std::from_chars(name.data(), name.data() + name.size(), pid);
    if (error == std::errc() && rest == name.data() + name.size()) pids.push_back(pid);
  }
  return pids;
}

pid_t parent_of(pid_t pid) {
  const auto stat = stat_of(pid);
  return stat ? stat->parent : 0;
}

std::vector<pid_t> processes_below(pid_t root) {
  if (root == 0) return {};
  std::map<pid_t, std::vector<pid_t>> children;
  for (const pid_t pid : all_processes()) children[parent_of(pid)].push_back(pid);
  std::vector<pid_t> pids = std::exchange(children[root], {});
  for (std::size_t i = 0; i < pids.size(); ++i) {
    for (const pid_t child : std::exchange(children[pids[i]], {})) pids.push_back(child);
  }
  return pids;
}

}  // namespace fettle::io
