// The lines that setup adds to a project's .env, so that a plain `docker compose up` loads an
// override which Compose would not find by itself. The rest of that file never changes. Pure.
#pragma once

#include <optional>
#include <string>

#include "cli/setup/words.h"

namespace fettle::cli::setup {

/// The text of a .env. Absent: the project has none.
using DotEnv = std::optional<std::string>;

/// The owner's own COMPOSE_FILE. Empty: the file has none.
Words files_in_dot_env(const DotEnv& text);

/// That list has kNamedOverride, so setup need not add it.
bool lists_named_override(const DotEnv& text);

/// These paths can stand in COMPOSE_FILE as they are.
bool can_list_in_dot_env(const DotEnv& text, const Words& files);

/// Adds `override_file` to the owner's COMPOSE_FILE, or to `usual_files` while there is none.
std::string with_override_in_dot_env(const DotEnv& text, const Words& usual_files,
                                     const std::string& override_file);

/// The file as it would be without setup.
DotEnv without_override_in_dot_env(const DotEnv& text);

}  // namespace fettle::cli::setup
