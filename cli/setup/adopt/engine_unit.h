// The texts of the system unit that runs an adopted engine. They need no program of Fettle. Pure.
#pragma once

#include "cli/setup/adopt/description.h"

namespace fettle::cli::setup::adopt {

struct EngineStart {
  std::string name;
  std::string user;
  std::string folder;
  Words command;
  std::uint16_t port = 0;  // stands for each `{port}` without Fettle; 0: that is plain text
  std::string host;        // the same for `{host}`; empty: the command does not use it
};

inline std::string engine_unit_of(const std::string& name) { return name + "-engine.service"; }
inline std::string variables_path_of(const std::string& name) {
  return "/etc/default/" + name + "-engine";
}

/// The folder and the command must have no control characters.
std::string engine_unit_text(const EngineStart& start);

/// For `EnvironmentFile=`. It leaves out Fettle's own variables, and names that systemd refuses.
std::string variables_text(const std::map<std::string, std::string>& variables);

}  // namespace fettle::cli::setup::adopt
