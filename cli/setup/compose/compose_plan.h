// Compose plan: the proposal of `fettle setup --compose`. It is a Compose project of its own, with
// fettled and the gateway, so the engines' project stays as it is. Pure.
#pragma once

#include "cli/setup/plan.h"

namespace fettle::cli::setup {

/// In the project's folder. The container has the second at /etc/fettle.
inline constexpr const char* kComposeFile = "compose.yaml";
inline constexpr const char* kComposeConfig = "config/";

struct ComposeTarget {
  std::string folder;
  std::string version;  // of Fettle's image
};

/// By the path in the project's folder: the text of each file that is there already.
using ComposeFiles = std::map<std::string, std::string>;

/// As make_plan() with the gateway, but the files are in the target's folder, and nothing
/// is proposed that a container cannot do. `found.files` is not used.
Result<Plan> make_compose_plan(Found found, Options options, const ComposeTarget& target,
                               const ComposeFiles& existing);

}  // namespace fettle::cli::setup
