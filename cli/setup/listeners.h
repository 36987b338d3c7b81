// Listeners: reads what /proc says about listening programs, and decides which unit may be
// restarted for one. Pure.
#pragma once

#include <map>

#include "cli/setup/words.h"
#include "core/model/model.h"

namespace fettle::cli::setup {

struct Listener {
  core::Address address;  // `0.0.0.0` and `::` stand for every address
  Words pids;             // of the processes that hold the socket
  std::string command;    // of the one that opened it, with blanks between the arguments
  std::string unit;       // the service that it runs in, as the spec names it; empty: none
  std::string container;  // the ID of the container that it runs in; empty: none
  Words ancestors;        // the pids of its parent, that one's parent, and so on
  std::uint16_t configured_port = 0;  // in the engine's configuration file; 0: none
  std::string opener;                 // the pid of the process that opened it
};

/// The listening sockets in /proc/net/tcp or tcp6, by inode.
std::map<std::string, core::Address> parse_listening(std::string_view table);

/// The system service in /proc/PID/cgroup. Empty for a login session, a container or a user's unit.
std::string unit_in(std::string_view cgroup);

/// A service of a user's systemd in that file, as `UID/UNIT`. Empty: it is none.
std::string user_unit_in(std::string_view cgroup);

/// The listener that gets connections to `own`, an address of this host. Null: none.
const Listener* listener_at(const std::vector<Listener>& listeners, const core::Address& own);

/// True if a process with these arguments is the program `name`, or Python with that script.
bool runs_program(const Words& arguments, const std::string& name);

/// The profile of which the text has a name or a command. Empty: none. If there are several, a
/// chat engine comes first, and then the first in the text.
std::string engine_named_in(const std::string& text);
bool names_engine(const std::string& text);
/// Such an engine has internal ports, and its paths are known.
bool names_chat_engine(const std::string& text);

/// True if the command runs a program that only passes requests on.
bool is_proxy(const std::string& command);

/// True for the unit of Docker, Podman or containerd: its restart may hit every container.
bool is_runtime_unit(const std::string& unit);

/// True for the arguments of `docker run` or `docker start`, and the same of Podman.
bool is_container_client(const Words& arguments);

/// The argument or variable that gives an engine its API key, without the key. Empty: none does.
std::string key_source_in(const std::string& command, const Words& variables);

/// True if the listener's unit exists to run this server. False for docker.service, cron.service
/// or a proxy: a restart of those would hit other programs.
bool owns_unit(const Listener& listener, const std::string& main_pid,
               const std::string& main_command);

/// The model in /proc/driver/nvidia/gpus/ID/information.
std::string gpu_model_in(std::string_view information);

}  // namespace fettle::cli::setup
