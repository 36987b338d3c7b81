// Reads the files of a system unit as systemd does: settings, quotes, specifiers and variables.
// Pure.
#pragma once

#include <functional>
#include <map>
#include <optional>

#include "base/result.h"
#include "cli/setup/words.h"

namespace fettle::cli::setup {

using Variables = std::map<std::string, std::string>;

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

/// The names of the folders that may hold the unit's drop-ins, the most specific first.
Words drop_in_folders_of(const std::string& unit);

/// `vllm@.service` for an instance of it, and otherwise the name itself.
std::string template_of(const std::string& unit);

/// Splits at white space, and removes quotes and C escapes.
Words unit_words(std::string_view text);

/// The inverse of unit_words() for one word, with `%` and `$` protected.
std::string quoted_unit_word(const std::string& text);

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
Result<Words> expand_command(const StartLine& line, const std::string& unit,
                             const Variables& variables);

/// What `Environment=` and `EnvironmentFile=` set. `read_file` returns nothing if it fails.
Variables variables_of(const UnitFiles& unit,
                       const std::function<std::string(const std::string&)>& read_file);

}  // namespace fettle::cli::setup
