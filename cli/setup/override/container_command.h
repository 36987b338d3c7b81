// Finds the engine in a container's command, also where a shell script starts it. Setup decides by
// this which services get Fettle, and the entrypoint which commands it watches. Pure.
#pragma once

#include <optional>

#include "cli/setup/in_place.h"

namespace fettle::cli::setup {

struct ContainerEngine {
  std::string profile;
  Words start;         // the command itself, or the statement of its script that starts the engine
  std::string script;  // that script's path, or "the command"; empty: there is none
  std::string script_text;
  /// How many of the last words of `start` are the script's own arguments. Absent: it passes none
  /// on.
  std::optional<std::size_t> passed;
};

/// Absent: the command starts no server, like `ollama pull`, `llama-server --help` or `sh`.
/// Scripts are read with `host.read_file`, and the scripts that those call are not.
std::optional<ContainerEngine> engine_in(const Words& command, const InPlaceHost& host);

/// plan_in_place(), and also for a script, if variables move its engine or it passes its arguments
/// on. Invalid, with the one edit that helps: the engine cannot be moved.
Result<InPlace> plan_in_container(const InPlaceWish& wish, const InPlaceHost& host);

}  // namespace fettle::cli::setup
