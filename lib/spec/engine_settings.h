// EngineSettings: what a command tells an engine, read as its profile says. A flag wins over the
// file of `config_flags`, that over a variable, and that over `config_files`. It touches the host
// only through the command's `variable` and `read_file`, which can block.
//
// A *name* is a flag, or without a dash a variable. A *condition* is a name, which must be set and
// not turned off, or `NAME=VALUE`.
#pragma once

#include <cstddef>
#include <cstdint>
#include <optional>
#include <string>
#include <vector>

#include "core/model/running_command.h"
#include "spec/engines.h"

namespace fettle::spec {

/// Which files may be read.
enum class SettingsFiles : std::uint8_t {
  All,
  Fixed,  // only the absolute paths of `config_files`, which no flag or variable can change
};

struct FoundApiKey {
  std::string source;  // the flag or variable that stands for it; empty: none is set
  std::string key;     // the first one; empty: there is none, or its file cannot be read
};

class EngineSettings {
 public:
  /// `first`: the place of the engine's first argument. A word before it may set a variable, as
  /// for `env`. The profile must outlive this.
  EngineSettings(const Engine& profile, core::RunningCommand command, std::size_t first,
                 SettingsFiles files = SettingsFiles::All);

  /// By the profile that the command starts, perhaps through others, or else by `generic`.
  static EngineSettings of(core::RunningCommand command, const Engines& engines = builtin_engines(),
                           SettingsFiles files = SettingsFiles::All);

  /// Nothing: none of the names is set. An empty variable is not set.
  [[nodiscard]] std::optional<std::string> value(const std::vector<std::string>& names) const;
  /// With the setting's default.
  [[nodiscard]] std::string value_of(const EngineSetting& setting) const;
  /// The first of the conditions that holds. Empty: none does.
  [[nodiscard]] std::string first_of(const std::vector<std::string>& conditions) const;
  /// The file of `config_flags`, if it is named but empty or unreadable. Else empty.
  [[nodiscard]] const std::string& unread_file() const { return unread_file_; }

  [[nodiscard]] FoundApiKey api_key() const;
  /// Whether it unloads an idle model.
  [[nodiscard]] bool sleeps() const { return !first_of(profile_.sleeps_with).empty(); }

 private:
  [[nodiscard]] std::string variable(const std::string& name) const;
  [[nodiscard]] std::string read_named(const std::string& path) const;
  [[nodiscard]] std::string user_folder() const;
  [[nodiscard]] bool holds(const std::string& condition) const;

  const Engine& profile_;
  core::RunningCommand command_;
  SettingsFiles files_;
  std::vector<std::string> before_, arguments_;
  std::string yaml_, unread_file_;
  std::vector<std::string> inis_;  // the texts of `config_files`, the last one first
};

}  // namespace fettle::spec
