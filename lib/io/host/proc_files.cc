#include "io/host/proc_files.h"

#include <sstream>

#include "io/loop/files.h"

namespace fettle::io {
namespace {

std::string text_of_process(pid_t pid, const std::string& file) {
  constexpr std::size_t kBytesMax = std::size_t{1} << 20U;
  return read_file("/proc/" + std::to_string(pid) + "/" + file, kBytesMax).value_or("");
}

}  // namespace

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

}  // namespace fettle::io
