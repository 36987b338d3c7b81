// Decides which of a host's listening ports setup may query for an engine, and which belong to an
// engine's child process. Pure.
#pragma once

#include <cstdint>
#include <set>
#include <string>
#include <string_view>
#include <vector>

#include "cli/setup/listeners.h"

namespace fettle::cli::setup {

/// Where the engines listen unless they are told otherwise.
std::set<std::uint16_t> usual_ports();

/// True if the port is probably an engine's HTTP port. Other ports must not be queried: stray bytes
/// can crash a job at the ports of NCCL or torch.distributed.
bool may_be_engine(const Listener& listener);

/// True if the process of `ancestor` started that of `listener`, directly or through others.
bool is_started_by(const Listener& listener, const Listener& ancestor);

/// The listeners that setup queries, as pointers into `all`. They include the parent of a
/// llama-server, which may be a swapper that setup does not know. They exclude the children of
/// known engines and swappers: such a port closes when its model is unloaded.
std::vector<const Listener*> listeners_to_query(const std::vector<Listener>& all);

/// The ports of programs that seem to be engines, but of which no port is among `queried`.
Words unexplained_ports(const std::vector<Listener>& all, const std::set<std::uint16_t>& queried);

/// The YAML file that an engine's command names with `--config`. Empty: none.
std::string config_file_in(const std::string& command);

/// The top-level `port` in such a file, as vLLM and SGLang read it. 0: it has none.
std::uint16_t port_in_config(std::string_view yaml);

}  // namespace fettle::cli::setup
