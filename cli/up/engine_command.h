// What the COMMAND of `fettle up -- COMMAND` and its processes say about the engine. Pure.
#pragma once

#include <map>
#include <string>
#include <vector>

#include "base/result.h"
#include "cli/setup/listeners.h"

namespace fettle::cli::up {

/// Invalid: Fettle would not own the engine's processes.
Status check_command(const setup::Words& command);

/// The value of `--flag VALUE` or `--flag=VALUE`. Empty: the command has none.
std::string value_in_command(const setup::Words& command, const std::string& flag);

/// `environment`, whose words are NAME=value, with `variables` set.
setup::Words with_variables(setup::Words environment,
                            const std::map<std::string, std::string>& variables);

/// The flag or variable by which an engine is told to use a GPU of this host. Empty: none does.
std::string gpu_request_in(const setup::Words& arguments, const setup::Words& environment);
/// The words in a line of a start's log that say that the engine found no GPU. Empty: it has none.
std::string gpu_error_in(const std::string& line);
/// For the path of an open file. An unknown device may be one.
bool may_be_gpu(const std::string& path);

/// For anybody to read: without keys and tokens, and of a bounded length.
std::string shown_command(const setup::Words& command, const std::string& api_key,
                          std::size_t bytes_max = 400);

/// Where to ask for the engine, the likeliest first. `listeners` are those of its processes. Stray
/// bytes can crash a job at the ports of NCCL or torch.distributed, so those are left out.
std::vector<core::Address> addresses_to_ask(const std::vector<setup::Listener>& listeners);

}  // namespace fettle::cli::up
