// Fettle's files in a Compose project: the override, and its line in .env. Each `project` is an
// absolute folder. All calls block.
#pragma once

#include <map>

#include "base/result.h"
#include "cli/setup/override/compose_call.h"
#include "cli/setup/override/dot_env.h"

namespace fettle::cli::setup {

inline constexpr std::size_t kProjectFileBytesMax = std::size_t{1} << 20U;

/// Names what Fettle keeps for this project elsewhere.
std::string private_name_of(const std::string& project);

/// The override that COMPOSE_FILE is to name. Compose refuses every command while that file is
/// missing, so in a git checkout it is a copy in git's own folder, which `git clean` spares.
std::string override_to_list(const std::string& project);

/// The texts of the override files that setup wrote for this project, by their path.
std::map<std::string, std::string> fettles_overrides(const std::string& project);

/// Removes such a file. One that was edited is renamed instead, and its new path returned.
Result<std::string> retire_override(const std::string& path, const std::string& text);

/// The new file has the owner of the project's first file. `is_as_secret`: it repeats a part of the
/// project's files, so only those who may read all of them may read it.
Status write_into_project(const ComposeCall& call, const std::string& path, const std::string& text,
                          bool is_as_secret);

/// An error: the file exists, and cannot be read.
Result<DotEnv> read_dot_env(const std::string& project);
/// A file that exists keeps its mode and owner, and a link stays a link.
Status write_dot_env(const ComposeCall& call, const DotEnv& text);

}  // namespace fettle::cli::setup
