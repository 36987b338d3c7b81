// `fettle logs`: prints an engine's own output. That can hold users' text, so it never passes
// through the API. The command reads it on the engine's host, with its caller's own rights.
#pragma once

#include <string>

#include "cli/commands/commands.h"

namespace fettle::cli::logs {

struct Options {
  static constexpr std::size_t kLinesMax = 100'000;

  std::string name;  // of a node or service; empty: the only engine
  std::size_t lines = 100;
  bool follow = false;
  bool previous = false;      // of the start before the newest
  std::string up_name;        // of --name
  bool names_daemon = false;  // --socket or --server was given
};

/// Returns the exit code. With `follow`, it returns only after an error.
int run(const Common& common, const Options& options);

}  // namespace fettle::cli::logs
