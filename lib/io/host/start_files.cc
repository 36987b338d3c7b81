#include "io/host/start_files.h"

#include <algorithm>
#include <array>
#include <deque>
#include <filesystem>
#include <string_view>

#include "base/text.h"
#include "io/host/proc_files.h"

namespace fettle::io {
namespace {

using Arguments = std::vector<std::string>;

/// What precedes a model that an engine loads at its start.
constexpr std::array<std::string_view, 9> kStartModelFlags{
    "-m",       "--model", "--model-path",  "--model-id", "--model-repository",
    "--mmproj", "-md",     "--model-draft", "serve"};
/// Programs that run an engine as their child.
constexpr std::array<std::string_view, 9> kLaunchers{
    "sh", "bash", "dash", "uv", "tini", "dumb-init", "docker-init", "podman-init", "catatonit"};
constexpr std::size_t kLaunchedMax = 16;

std::string file_of_process(pid_t pid, const std::string& name) {
  return "/proc/" + std::to_string(pid) + "/" + name;
}

std::string program_name(const Arguments& command) {
  return command.empty() ? "" : std::filesystem::path(command.front()).filename().string();
}

/// Follows links itself, because the kernel would resolve an absolute one in this process's root.
/// A path that cannot be read is not missing.
bool is_missing_for(pid_t pid, const std::filesystem::path& path) {
  constexpr int kLinksMax = 40;
  const std::string root = file_of_process(pid, "root");
  std::deque<std::filesystem::path> parts(path.begin(), path.end());
  std::filesystem::path reached = "/";
  for (int links = 0; !parts.empty() && links < kLinksMax;) {
    const std::filesystem::path next = (reached / parts.front()).lexically_normal();
    parts.pop_front();
    std::error_code error;
    const auto target = std::filesystem::read_symlink(root + next.string(), error);
    if (!error) {
      parts.insert(parts.begin(), target.begin(), target.end());
      ++links;
    } else if (error == std::errc::invalid_argument) {  // it exists, and is no link
      reached = next;
    } else {
      return error == std::errc::no_such_file_or_directory;
    }
  }
  return false;
}

struct StartFile {
  const char* kind;
  std::filesystem::path path;
};

void add_program(const Arguments& command, std::vector<StartFile>& files) {
  // A process may have replaced its arguments by a title.
  if (!command.empty() && command.front().starts_with('/') && !command.front().contains(' ')) {
    files.push_back({"program", command.front()});
  }
}

std::vector<StartFile> start_files_of(const RunningService& service) {
  std::vector<StartFile> files;
  add_program(service.command, files);
  const bool is_literal =
      std::ranges::none_of(service.command, [](const auto& word) { return word.contains('$'); });
  std::vector<pid_t> pids{service.main};
  for (std::size_t i = 0; i < pids.size() && i < kLaunchedMax; ++i) {
    const Arguments running = arguments_of(pids[i]);
    const std::string name = program_name(running);
    // The paths in a client's arguments are those of its container.
    if (name == "docker" || name == "podman") continue;
    if (is_launcher(running)) {
      std::ranges::copy(children_of(pids[i]), std::back_inserter(pids));
      continue;
    }
    const bool is_script =
        running.size() > 1 && !service.command.empty() && running[1] == service.command.front();
    const bool is_direct = i == 0 && (is_script || name == program_name(service.command));
    if (!is_direct) add_program(running, files);
    for (const auto& model :
         models_in(is_direct && is_literal ? service.command : running, pids[i])) {
      files.push_back({"model", model});
    }
  }
  return files;
}

}  // namespace

std::vector<std::filesystem::path> models_in(const Arguments& command, pid_t pid) {
  std::error_code error;
  return models_in_folder(command,
                          std::filesystem::read_symlink(file_of_process(pid, "cwd"), error));
}

/// Any other relative word may be a model's name at a hub, or a module of Python.
std::vector<std::filesystem::path> models_in_folder(const Arguments& command,
                                                    const std::filesystem::path& folder) {
  std::vector<std::filesystem::path> models;
  const auto add = [&](const std::string& flag, const std::string& value) {
    const bool is_path = value.starts_with('/') || (value.ends_with(".gguf") && !folder.empty());
    if (is_path && std::ranges::count(kStartModelFlags, flag) > 0) models.push_back(folder / value);
  };
  for (std::size_t i = 1; i < command.size(); ++i) {
    add(command[i - 1], command[i]);
    const std::size_t equals = command[i].find('=');
    if (equals != std::string::npos)
      add(command[i].substr(0, equals), command[i].substr(equals + 1));
  }
  return models;
}

std::vector<std::filesystem::path> models_of_process(pid_t main) {
  std::vector<std::filesystem::path> models;
  for (const StartFile& file : start_files_of({.main = main})) {
    if (std::string_view(file.kind) == "model") models.push_back(file.path);
  }
  return models;
}

bool is_launcher(const std::vector<std::string>& command) {
  return std::ranges::count(kLaunchers, program_name(command)) > 0;
}

std::optional<std::string> missing_start_file(const RunningService& service) {
  constexpr std::size_t kPathBytesMax = 160;
  std::string missing;
  for (const StartFile& file : start_files_of(service)) {
    // A unit and the container that it wraps have different roots.
    const auto lacks_it = [&](pid_t pid) { return is_missing_for(pid, file.path); };
    if (!lacks_it(service.main) || !std::ranges::all_of(service.pids, lacks_it)) continue;
    missing = std::string("the ") + file.kind + " " +
              shortened(printable(file.path.string()), kPathBytesMax) + " is missing";
    break;
  }
  std::error_code error;  // everything is missing in the root of a process that has ended
  if (!std::filesystem::exists(file_of_process(service.main, "root"), error)) return std::nullopt;
  return missing;
}

}  // namespace fettle::io
