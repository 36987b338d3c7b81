// Start files: whether the program and the model that a running service needs for its next start
// still exist. A process goes on serving from files that were deleted. It may block for good, as on
// a dead NFS mount: run it by io::BlockingCall.
#pragma once

#include <sys/types.h>

#include <filesystem>
#include <optional>
#include <string>
#include <vector>

namespace fettle::io {

struct RunningService {
  /// The unit's `ExecStart` as it is now. Empty for a container.
  std::vector<std::string> command;
  /// Its main process, or that of the container which the unit wraps.
  pid_t main = 0;
  std::vector<pid_t> pids;
};

/// The files and folders that the command names as models, if it runs in the folder of `pid`.
std::vector<std::filesystem::path> models_in(const std::vector<std::string>& command, pid_t pid);
/// The same for a folder. If that is empty, relative paths are left out.
std::vector<std::filesystem::path> models_in_folder(const std::vector<std::string>& command,
                                                    const std::filesystem::path& folder);

/// Those of the engine that runs as `main`, or that `main` has launched.
std::vector<std::filesystem::path> models_of_process(pid_t main);

/// The command is a shell or an init, which runs the engine as its child.
bool is_launcher(const std::vector<std::string>& command);

/// `the model /srv/a.gguf is missing`. Empty: no file is known to be missing. Nothing: the
/// processes cannot be read.
///
/// Where the unit runs the engine directly, its command counts, since it may have been changed for
/// the next start. Otherwise the engine's own arguments do. Those of its children never count: a
/// router starts well without a model that it once loaded.
std::optional<std::string> missing_start_file(const RunningService& service);

}  // namespace fettle::io
