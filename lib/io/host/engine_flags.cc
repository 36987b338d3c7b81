#include "io/host/engine_flags.h"

#include <algorithm>
#include <filesystem>
#include <string>

#include "base/bytes.h"
#include "io/host/proc_files.h"
#include "io/host/start_files.h"

namespace fettle::io {

std::optional<EngineFlags> read_engine_flags(pid_t main, const std::vector<pid_t>& all) {
  std::string program;
  for (const std::string& word : arguments_of(main)) program.append(word).push_back('\0');
  if (program.empty()) return std::nullopt;
  const auto add_date = [&](const std::string& file) {
    std::error_code unreadable;
    const auto date =
        std::filesystem::last_write_time("/proc/" + std::to_string(main) + file, unreadable);
    program += std::to_string(date.time_since_epoch().count());
  };
  add_date("/exe");
  for (const auto& model : models_of_process(main)) add_date("/root" + model.string());
  const auto sleeps = [](pid_t pid) {
    const std::vector<std::string> words = arguments_of(pid);
    const auto flag = std::ranges::find(words, "--sleep-idle-seconds");
    return words.end() - flag > 1 && !flag[1].starts_with('-');  // -1 turns it off
  };
  return EngineFlags{stable_hash(program), std::ranges::any_of(all, sleeps)};
}

}  // namespace fettle::io
