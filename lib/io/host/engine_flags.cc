#include "io/host/engine_flags.h"

#include <filesystem>
#include <string>

#include "base/bytes.h"
#include "io/host/proc_files.h"
#include "io/host/start_files.h"

namespace fettle::io {

std::optional<std::uint64_t> read_program_hash(pid_t main) {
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
  return stable_hash(program);
}

}  // namespace fettle::io
