// InPlace: how `fettle up --in-place` gives the gateway the addresses at which an engine's command
// would listen, and moves that engine to loopback. Pure, except for this_host().
//
// 1. Choose a free port on 127.0.0.1, and call plan_in_place(wish, this_host()) once. Keep the
//    user's own command for units and for what is shown, since the port may differ at each run.
// 2. Run InPlace::command, with InPlace::variables set over the environment.
// 3. The node's address is InPlace::engine.
// 4. Give InPlace::listen to the service's gateway, and list addresses() under `allow.gateway`.
// 5. Print the warnings.
//
// The gateway never gets the engine's key, so it cannot add one to a request.
#pragma once

#include <functional>
#include <map>
#include <optional>
#include <string>
#include <vector>

#include "base/result.h"
#include "cli/setup/words.h"
#include "core/model/model.h"
#include "spec/engine_settings.h"

namespace fettle::cli::setup {

/// Stands for the engine's new port: anywhere in a word of the command, or as a variable's whole
/// value or its end after a colon.
inline constexpr std::string_view kPortPlaceholder = "{port}";
/// Stands for the engine's new host, in a command that also has kPortPlaceholder: anywhere in a
/// word or in a variable with that, or as a variable's whole value.
inline constexpr std::string_view kHostPlaceholder = "{host}";

/// What a plan needs of the engine's `--help`.
struct EngineHelp {
  std::uint16_t default_port = 0;
  bool ignores_files = false;  // as in InPlace
};

struct InPlaceWish {
  Words command;
  std::uint16_t free_port = 0;          // for the engine
  std::optional<core::Address> listen;  // `--listen`, if it was given: it names the former address
  spec::Engines engines = spec::builtin_engines();  // their profiles say how each one is moved
  std::string engine_host = "127.0.0.1";  // in a cluster, other hosts must reach the engine
  std::optional<EngineHelp> help;         // absent: the engine's program is run for it, if needed
};

/// What a plan needs to know of the host. Each function returns nothing if it fails.
struct InPlaceHost {
  std::map<std::string, std::string> environment;
  bool has_ipv6 = true;
  std::function<Words(const std::string& name)> resolve;  // to numeric addresses
  std::function<std::string(const std::string& path)> read_file;
  std::function<std::string(const Words& command)> output_of;
};

/// With the environment and folder of this process. Its functions block, for at most 30 s.
InPlaceHost this_host();

struct InPlace {
  std::vector<core::Address> listen;  // the engine's former addresses: numeric, and at least one
  core::Address engine;               // its new one
  std::string profile;                // such as `ollama`; empty: the command does not show it
  Words command;
  std::map<std::string, std::string> variables;  // only those that change
  bool ignores_files = false;  // this release does not read the address in `config_files`
  Words warnings;              // whole sentences

  [[nodiscard]] Words addresses() const;
};

/// `text` with `value` for each `placeholder`. One after a `$` belongs to a shell, and stays.
std::string with_placeholder(std::string text, std::string_view placeholder,
                             const std::string& value);

/// Only writes that address for the two placeholders. It sets `engine`, `command` and `variables`.
InPlace fill_placeholders(const Words& command,
                          const std::map<std::string, std::string>& environment,
                          const core::Address& engine);

/// The command as it would run on that host, which must outlive the result. It resolves no name.
core::RunningCommand command_on(const InPlaceHost& host, Words command);

/// Refused, with what to do: the command runs a worker of a model on several hosts.
Status check_not_worker(const Words& command, const InPlaceHost& host);

/// For an engine that is known only by its responses. Refused, with what to do: on loopback it
/// would allow more than it did at `listen`.
Status check_trust(const spec::Engine& profile, const std::vector<core::Address>& listen);

/// An error says what to do. Invalid: the command does not show how to move it, or from where.
/// Refused: the engine must not be moved by any means, also not by a variable of its owner's.
Result<InPlace> plan_in_place(const InPlaceWish& wish, const InPlaceHost& host);

}  // namespace fettle::cli::setup
