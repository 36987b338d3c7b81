// `fettle up`: checks its options (read_options.h), takes the user's folder (folder.h), and runs
// fettled and the gateway in the foreground (session.h), with the engine if it is given a command
// (supervisor.h).
#pragma once

#include <cstdint>
#include <string>
#include <vector>

#include "cli/commands/commands.h"
#include "gateway/protocol/messages.h"

namespace fettle::cli::up {

/// docs/reference/commands.md explains each option.
struct Options {
  std::string listen = "127.0.0.1:8080";
  bool listen_is_given = false;
  std::vector<std::string> urls;
  std::vector<std::string> after_dashes;  // the engine's command, or more URLs
  std::string receiver;
  std::string receiver_kind;
  std::string file;
  std::vector<std::string> paths;
  std::string api_key_file;
  std::string tls_ca;
  std::string ui_listen;             // empty: on loopback, at `ui_port`
  std::uint16_t ui_port = 0;         // 0: the first free one from kFirstUiPort
  std::uint64_t gateway_memory = 0;  // bytes; 0: the gateway chooses
  std::string access_log;            // empty: none
  bool verbose = false;
  std::string name;
  bool install = false;
  std::vector<std::string> drop;  // installed options and variables that are not to be kept
  bool in_place = false;
  bool no_gateway = false;
  bool entrypoint = false;
  bool prepares_volume = false;
  std::string folder;  // of an installed command

  friend bool operator==(const Options&, const Options&) = default;
};

using gateway::kMemoryBudgetMax;
using gateway::kMemoryBudgetMin;

/// Above the ports of a system's fettled, which may be restarting just now.
inline constexpr std::uint16_t kFirstUiPort = 7710;

/// Ends the process.
[[noreturn]] void run(const Common& common, const Options& options);

}  // namespace fettle::cli::up
