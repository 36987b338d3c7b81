// What the COMMAND of `fettle up -- COMMAND` and its processes say about the engine. Pure.
#pragma once

#include <string>
#include <vector>

#include "base/result.h"
#include "cli/setup/listeners.h"

namespace fettle::cli::up {

/// Invalid: Fettle would not own the engine's processes.
Status check_command(const setup::Words& command);

/// The value of `--flag VALUE` or `--flag=VALUE`. Empty: the command has none.
std::string value_in_command(const setup::Words& command, const std::string& flag);

/// Where to ask for the engine, the likeliest first. `listeners` are those of its processes. Stray
/// bytes can crash a job at the ports of NCCL or torch.distributed, so those are left out.
std::vector<core::Address> addresses_to_ask(const std::vector<setup::Listener>& listeners);

}  // namespace fettle::cli::up
