#include "io/host/proc_files.h"

#include <charconv>
#include <filesystem>
#include <map>
#include <sstream>
#include <utility>

#include "io/loop/files.h"

namespace fettle::io {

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
  const std::string stat = text_of_process(pid, "stat");
  std::istringstream fields(stat.substr(stat.rfind(')') + 1));  // its name may hold anything
  char state = 0;
  pid_t parent = 0;
  fields >> state >> parent;
  return parent;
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
