// The `entrypoint` that the override gives an engine's service: a line for the image's own shell,
// followed by the service's former entrypoint. So the container needs nothing of Fettle to start.
// Pure.
//
// The line runs the copy twice, without the variables that would load the image's libraries into
// it. The first run shows that the copy works, and prints the container's variables, which the
// shell has altered. The second gets those in kSavedEnvironment, and replaces the shell. If the
// first run fails, the owner's command replaces the shell.
#pragma once

#include <optional>
#include <string>

#include "cli/setup/override/compose_model.h"

namespace fettle::cli::setup {

inline constexpr const char* kShellInImage = "/bin/sh";
inline constexpr const char* kSavedEnvironment = "FETTLE_ENVIRONMENT";
/// The value of kSavedEnvironment in the first run.
inline constexpr const char* kPrintEnvironment = "print";

/// The variables that make the loader add libraries. Fettle's programs run without them.
Words preloading_variables();

/// The words before the former entrypoint. `up` is the command of Fettle that gets it, with `--`.
/// Without a shell in the image, they are `up` itself.
Words launcher_of(const ContainerSettings& settings, const Words& up);

/// The text of kProgramInContainer.
std::string program_script();

/// The value of kSavedEnvironment for these NAME=value entries, and back. Absent: it is damaged.
std::string saved_environment(const Words& entries);
std::optional<Words> environment_saved_in(const std::string& value);

/// The YAML value of `entrypoint`. It has the form of `former`, so Compose fills in its variables
/// as in the owner's file.
std::string entrypoint_yaml(const Words& launcher, const WrittenEntrypoint& former);

/// As a Compose file must have it, where a `$` would begin a variable.
std::string with_double_dollars(const std::string& text);

}  // namespace fettle::cli::setup
