// What `fettle up` stores in JSON files that only their owner can read. Later releases read them,
// so fields are only added. All calls block.
#pragma once

#include <map>
#include <optional>

#include "cli/up/config.h"
#include "cli/up/up.h"

namespace fettle::cli::up {

/// What the newest start has shown. With it, the next one is watched before the engine responds.
struct EngineRecord {
  std::string command;  // Settings::digest()
  bool served = false;
  Server server;
  std::string api_key;
  std::vector<std::uint16_t> other_ports;  // of further servers that the command starts
  core::Address listen;
  std::uint16_t ui_port = 0;
  std::string file;  // the text of --file that is in force
  std::map<std::string, std::string> file_secrets;
  bool takes_commands = false;  // the `fettle up` that wrote it reads Paths::trial()
  std::vector<std::string> addresses_in_place;  // all of the gateway's, with --in-place
};

/// Absent: there is none, or it is damaged. The next start is then a first one.
std::optional<EngineRecord> read_record(const Paths& paths);
Status write_record(const Paths& paths, const EngineRecord& record);

/// What `fettle up --name NAME` runs after --install.
struct Installation {
  Options options;  // with absolute paths
  std::map<std::string, std::string> environment;
};

Result<Installation> read_installation(const Paths& paths);
Status write_installation(const Paths& paths, const Installation& installation);

/// From a repeated --install to the unit.
struct TrialRequest {
  std::string id;
  Installation installation;
  std::vector<std::string> command;  // as it runs, so after --in-place has moved it
  std::map<std::string, std::string> moved_variables;  // those that --in-place sets
};

Result<TrialRequest> read_trial_request(const std::string& path);
Status write_trial_request(const std::string& path, const TrialRequest& request);

/// The unit's response to the newest request.
struct TrialReport {
  std::string id;
  std::string text;       // the present step, or the outcome
  std::uint64_t run = 0;  // the planned restart, while that is under way
  bool is_over = false;
  bool has_served = false;
  bool has_error = false;
};

Result<TrialReport> read_trial_report(const Paths& paths);
Status write_trial_report(const Paths& paths, const TrialReport& report);

}  // namespace fettle::cli::up
