#include "io/host/start_recipe.h"

#include <algorithm>
#include <filesystem>

#include "base/bytes.h"
#include "io/host/proc_files.h"
#include "io/host/start_files.h"

namespace fettle::io {
namespace {

/// A file that has changed since the start is an output, such as a log, so its date is left out.
std::uint64_t hash_with_dates(const std::vector<std::string>& words, pid_t pid,
                              core::Duration age) {
  namespace fs = std::filesystem;
  const std::string process = "/proc/" + std::to_string(pid);
  std::string text;
  for (const std::string& word : words) {
    text.append(word).push_back('\0');
    const std::string name = word.substr(word.find('=') + 1);
    const fs::path path = (process + (name.starts_with('/') ? "/root" : "/cwd/")).append(name);
    std::error_code unreadable;
    const fs::file_time_type date = fs::last_write_time(path, unreadable);
    if (fs::is_regular_file(path, unreadable) && date < fs::file_time_type::clock::now() - age)
      text += std::to_string(date.time_since_epoch().count());
  }
  return words.empty() ? 0 : stable_hash(text);
}

}  // namespace

core::StartRecipe read_start_recipe(const std::vector<std::string>& command, pid_t main,
                                    core::Duration age) {
  constexpr std::size_t kLaunchersMax = 16;
  core::StartRecipe recipe{.command = hash_with_dates(command, main, age)};
  std::vector<pid_t> pids{main};
  for (std::size_t i = 0; i < std::min(pids.size(), kLaunchersMax); ++i) {
    const std::vector<std::string> words = arguments_of(pids[i]);
    if (words.empty() || words.front() == "sleep") continue;
    if (is_launcher(words)) {
      std::ranges::copy(children_of(pids[i]), std::back_inserter(pids));
    } else {
      recipe.arguments += hash_with_dates(words, pids[i], age);
    }
  }
  return recipe;
}

}  // namespace fettle::io
