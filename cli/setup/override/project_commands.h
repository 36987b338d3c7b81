// In the folder of a Compose project that has Fettle, commands such as `fettle status` run in the
// engines' containers. All calls block.
#pragma once

#include <functional>

#include "cli/setup/words.h"

namespace fettle::cli::setup {

struct ProjectCommand {
  Words arguments;       // as typed, without the program
  std::string name;      // of the engine or node that they name; may be empty
  bool reports = false;  // it is for all engines, and also tells what has changed since setup
};

/// Runs the command, and returns its exit code. Null: the current folder is no such project, or the
/// command names another engine.
std::function<int()> act_in_project(const ProjectCommand& command);

}  // namespace fettle::cli::setup
