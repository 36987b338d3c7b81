// Undoes `fettle setup --in-place` in a Compose project. It blocks.
#pragma once

#include "base/result.h"
#include "cli/setup/words.h"

namespace fettle::cli::setup {

struct OverrideRemoval {
  Words removed;  // paths, and the lines in .env
  Words notes;    // what is left to the operator, such as the `up -d` that gives the engines back
};

/// Removes the override and the copy of Fettle of the project in this absolute folder, or with
/// `dry_run` only lists them. The history stays in its volumes, and no container is touched.
/// The copy stays while a container mounts it. An empty result: the project does not have Fettle.
Result<OverrideRemoval> remove_override(const std::string& project, bool dry_run);

/// Removes the copy that 0.7.0 kept inside the project. True: it stays while a container mounts it.
Result<bool> remove_former_folder(const std::string& project);

/// A container on this host runs a copy of Fettle now.
bool runs_in_some_container();

}  // namespace fettle::cli::setup
