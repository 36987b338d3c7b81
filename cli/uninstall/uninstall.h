// `fettle uninstall`: undoes what `fettle up --install` and `fettle setup` did on this host. It
// shows a plan (removal.h), asks, and carries it out. It deletes no history and no configuration.
#pragma once

#include <string>

#include "cli/commands/commands.h"

namespace fettle::cli::uninstall {

/// docs/reference/commands.md explains each option.
struct Options {
  std::string name;
  bool yes = false;
  bool dry_run = false;
  bool package = false;
  bool allows_gpu_loss = false;
};

/// Exit code 1: a step failed, and the others were done. 4: fettled still runs, there is no such
/// name, or containers would lose their GPUs.
int run(const Common& common, const Options& options);

}  // namespace fettle::cli::uninstall
