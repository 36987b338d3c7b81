// Config: groups the servers of `fettle up` into services, and makes the two files of its member.
// Pure.
#pragma once

#include <map>
#include <string>
#include <vector>

#include "cli/setup/in_place.h"
#include "cli/setup/override/container_settings.h"
#include "cli/up/paths.h"
#include "cli/up/servers.h"
#include "core/model/ip_range.h"

namespace fettle::cli::up {

inline constexpr const char* kMemberName = "fettle-up";
/// The service of `fettle up -- COMMAND`. A file can name it before the model is known.
inline constexpr const char* kEngineService = "inference";

struct Settings {
  Paths paths;
  core::Address listen;
  core::Address web_ui;
  std::vector<std::string> more_paths;  // that the gateway passes
  std::string api_key;                  // empty: none
  std::string tls_ca;                   // an absolute path; empty: the system's
  std::uint64_t gateway_memory = 0;     // bytes; 0: the gateway chooses
  std::string access_log;               // an absolute path; empty: none
  std::string api_key_file;             // an absolute path; empty: the key is from the environment
  std::vector<spec::ServerUrl> urls;
  std::vector<std::string> command;  // of the engine; empty: it only watches `urls`
  std::string engine_node;           // the name of that engine's node
  std::string receiver_url;          // empty: none
  std::string receiver_kind;
  std::optional<core::SourceFile> file;  // --file
  std::map<std::string, std::string> file_secrets;
  std::string folder;                    // in which the command runs; empty: this process's
  std::vector<std::string> environment;  // of the command, as NAME=value
  std::optional<setup::InPlace> in_place;
  bool has_gateway = true;                      // without one, `listen` is the engine's address
  bool chooses_port = false;                    // `listen` gives way to the engine
  bool listen_is_given = false;                 // with `in_place`: `listen` is not the command's
  bool is_unit = false;                         // it runs as the unit of --install
  std::map<std::string, std::string> warnings;  // for `status`, by topic; an empty one is none
  std::optional<setup::ContainerSettings> container;  // with --entrypoint
  std::vector<std::string> container_gpus;            // the devices that it could use at its start
  std::string host;  // without its domain; in a container, that of the container's host

  [[nodiscard]] std::string service() const {
    return paths.name.empty() ? kEngineService : paths.name;
  }
  [[nodiscard]] std::string cluster() const;
  /// The profiles, with those of `file`.
  [[nodiscard]] spec::Engines engines() const;
  /// How other commands reach this member: `fettle --name chat`.
  [[nodiscard]] std::string cli() const {
    if (container) return container->cli;
    return paths.name.empty() ? "fettle" : "fettle --name " + paths.name;
  }
  /// The same for the reader of an alert, who may be in any folder.
  [[nodiscard]] std::string cli_in_alerts() const;
  /// Equal for two runs of the same command.
  [[nodiscard]] std::string digest() const;
  /// All that the spec may name.
  [[nodiscard]] std::map<std::string, std::string> secrets() const;
  /// The spec has a route.
  [[nodiscard]] bool alerts() const;
  /// fettled demands that beyond loopback, and a token with it.
  [[nodiscard]] bool web_ui_has_tls() const { return !core::is_loopback(web_ui.host); }
};

struct Service {
  std::string name;
  setup::Identity identity;  // as far as its servers agree
  std::vector<Server> servers;
};

/// One service for each model. A server that is appended changes no earlier service's name.
/// Invalid: the gateway could not serve these together.
Result<std::vector<Service>> services_of(const std::vector<Server>& servers);

/// Checks `file` before any server is known.
Status check_own_spec(const Settings& settings);
/// The files that the playbooks of `file` follow.
std::vector<std::string> followed_logs(const Settings& settings);

/// Those that get alerts, in the order in which they are tried. It works before a server is known,
/// and with a wrong `file`.
std::vector<core::ReceiverSpec> receivers_of(const Settings& settings);

/// The first service of both is probed alike, so what it has passed still counts.
bool probes_alike(const core::Spec& one, const core::Spec& other);

std::string member_text(const Settings& settings, const core::Spec& spec = {});

/// Its first source is the generated file, which names the key's file, and does not hold the key.
/// Invalid: fettled would refuse it.
Result<core::Spec> spec_of(const std::vector<Service>& services, const Settings& settings);

}  // namespace fettle::cli::up
