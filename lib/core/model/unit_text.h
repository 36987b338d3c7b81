// Reads the files of a system unit as systemd does: settings, quotes, specifiers and variables.
// Pure.
//
// Use it only where systemd cannot answer; io/host/unit.h asks for a unit's command in force.
// - The drop-in of `setup --in-place` resets `ExecStart=`, and systemd keeps only the drop-in's
//   command. The owner's is left only in the files.
// - `fettle exec-unit` runs in the unit's sandbox, which may have no way to systemd's bus.
// - systemd reports the settings of its last `daemon-reload`. Setup reloads only after it has
//   planned, so the plan needs the settings that this reload will put in force.
// - systemd reports a command with its variables unexpanded, and only the path of an
//   `EnvironmentFile=`.
#pragma once

#include <functional>
#include <map>
#include <optional>
#include <string>
#include <string_view>
#include <vector>

#include "base/result.h"

namespace fettle::core {

using UnitVariables = std::map<std::string, std::string>;

struct UnitFile {
  std::string path;
  std::string text;
  bool is_private = false;  // not every user can read it
};

struct UnitFiles {
  std::string name;             // such as `vllm@chat.service`
  std::vector<UnitFile> files;  // the owner's: the unit file, then the drop-ins in their order
  std::optional<std::string> drop_in;  // the text of Fettle's own
};

/// One assignment in the section [Service].
struct UnitSetting {
  std::string value;  // as written, with continued lines joined
  const UnitFile* file = nullptr;
};

/// Those after the last empty assignment, which resets a list. They point into `unit`.
std::vector<UnitSetting> settings_of(const UnitFiles& unit, std::string_view key);

/// The last value. Empty: it is not set.
std::string setting_of(const UnitFiles& unit, std::string_view key);

/// Splits at white space, and removes quotes and C escapes.
std::vector<std::string> unit_words(std::string_view text);

/// Invalid: a specifier is not known here.
Result<std::string> with_specifiers(std::string_view text, const std::string& unit);

struct StartLine {
  std::string prefixes;  // such as `-` and `+`
  std::string command;   // as written
  const UnitFile* file = nullptr;
};

/// Invalid, as a clause: the unit has no single `ExecStart=` that Fettle can run.
Result<StartLine> start_line_of(const UnitFiles& unit);

/// The arguments that systemd would pass.
Result<std::vector<std::string>> expand_command(const StartLine& line, const std::string& unit,
                                                const UnitVariables& variables);

/// What `Environment=` and `EnvironmentFile=` set. `read_file` returns nothing if it fails.
UnitVariables variables_of(const UnitFiles& unit,
                           const std::function<std::string(const std::string&)>& read_file);

}  // namespace fettle::core
