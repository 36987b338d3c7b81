// The engine's parent under `fettle up -- COMMAND`. It starts the command once, and then only
// carries out fettled's orders (io/host/engine_link.h). It adopts each orphan of the engine and has
// no other child, so its descendants are exactly the engine's processes.
#pragma once

#include <chrono>
#include <string>
#include <vector>

#include "cli/up/config.h"
#include "io/loop/descriptor.h"

namespace fettle::cli::up {

/// A process that outlives SIGKILL for this long hangs in a driver, and is not waited for.
inline constexpr core::Duration kKilledWithin = std::chrono::seconds(30);

/// A byte on `line` stops the engine, and the end of `line` kills it. The process then exits with
/// 0. If the start of a command that has never served fails, it exits with the engine's exit code.
[[noreturn]] void run_engine_parent(const Settings& settings, io::Descriptor line);

void signal_descendants(int number);
/// As a shell gives it: 128 and the number for a signal.
int exit_code_of(int wait_status);

}  // namespace fettle::cli::up
