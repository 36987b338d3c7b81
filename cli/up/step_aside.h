// What `fettle up` does if it cannot stand in the engine's place: the owner's command replaces this
// process, and runs at its own address. No thread and no child may be left.
#pragma once

#include "cli/up/config.h"

namespace fettle::cli::up {

/// Executes the command. If that fails, the process exits as a shell would.
[[noreturn]] void run_without_fettle(setup::Words command);

/// Logs `why`, and executes the command without Fettle's flags. A process of its own sends the
/// alert, so that the engine waits for no receiver.
[[noreturn]] void step_aside(const Settings& settings, const std::string& why);

/// How this process was started. Read it before the title or a variable changes.
class OwnStart {
 public:
  OwnStart();
  /// Executes that again. It returns only if that fails.
  void repeat();

 private:
  std::string program_;
  setup::Words arguments_;
  setup::Words environment_;
};

}  // namespace fettle::cli::up
