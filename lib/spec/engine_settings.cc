#include "spec/engine_settings.h"

#include <algorithm>
#include <array>
#include <functional>

#include "base/text.h"
#include "spec/flag_values.h"

namespace fettle::spec {
namespace engine_settings {
namespace {

using Words = std::vector<std::string>;

bool is_flag(const std::string& name) { return name.starts_with('-'); }

/// llama.cpp turns a number off by -1.
bool is_off(const std::string& value) {
  constexpr std::array<std::string_view, 7> kOff{"",         "false", "no", "off",
                                                 "disabled", "null",  "-1"};
  return std::ranges::count(kOff, std::string_view(lower_case(value))) > 0;
}

/// Of a file with a key in each line, and comments.
std::string first_key_line(const std::string& text) {
  for (const std::string& line : split(text, "\r\n")) {
    if (!line.starts_with('#')) return line;
  }
  return "";
}

}  // namespace
}  // namespace engine_settings

EngineSettings::EngineSettings(const Engine& profile, core::RunningCommand command,
                               std::size_t first, SettingsFiles files)
    : profile_(profile), command_(std::move(command)), files_(files) {
  for (std::size_t i = 0; i < command_.arguments.size(); ++i)
    (i < first ? before_ : arguments_).push_back(command_.arguments[i]);
  if (const auto file = flag_value(arguments_, profile_.config_flags)) {
    yaml_ = read_named(*file);
    if (yaml_.empty()) unread_file_ = *file;
  }
  for (const std::string& path : profile_.config_files) {
    if (path.starts_with('/')) {
      inis_.push_back(command_.read_file(path));
    } else if (std::string folder = user_folder(); !folder.empty()) {
      inis_.push_back(read_named(folder.append("/").append(path)));
    }
  }
  std::ranges::reverse(inis_);
}

EngineSettings EngineSettings::of(core::RunningCommand command, const Engines& engines,
                                  SettingsFiles files) {
  const engine_settings::Words words = command.arguments;
  for (std::size_t i = 0; i < words.size(); ++i) {
    if (words[i].find_first_of("=:") != std::string::npos || words[i].ends_with(".sh")) continue;
    const std::string next = i + 1 < words.size() ? words[i + 1] : "";
    for (const auto& [name, engine] : engines) {
      // An operator's profile that says nothing of keys gets the usual ones.
      const bool is_described = !engine.key_from.empty() || builtin_engines().contains(name);
      if (is_described && engine.is_started_by(words[i], next))
        return {engine, std::move(command), i + 1, files};
    }
  }
  return {profile_of("generic"), std::move(command), 0, files};
}

std::optional<std::string> EngineSettings::value(const std::vector<std::string>& names) const {
  engine_settings::Words flags;
  std::ranges::copy_if(names, std::back_inserter(flags), engine_settings::is_flag);
  if (auto found = flag_value(arguments_, flags)) return found;
  if (auto found = config_value(yaml_, flags)) return found;
  for (const std::string& name : names) {
    std::string found = engine_settings::is_flag(name) ? "" : variable(name);
    if (!found.empty()) return found;
  }
  for (const std::string& ini : inis_) {
    if (auto found = ini_value(ini, names)) return found;
  }
  return std::nullopt;
}

std::string EngineSettings::value_of(const EngineSetting& setting) const {
  engine_settings::Words names = setting.flags;
  if (!setting.variable.empty()) names.push_back(setting.variable);
  return value(names).value_or(setting.otherwise);
}

std::string EngineSettings::first_of(const std::vector<std::string>& conditions) const {
  const auto found =
      std::ranges::find_if(conditions, [this](const std::string& one) { return holds(one); });
  return found == conditions.end() ? "" : *found;
}

FoundApiKey EngineSettings::api_key() const {
  FoundApiKey found;
  for (const bool is_file : {false, true}) {
    const engine_settings::Words& names = is_file ? profile_.key_file_from : profile_.key_from;
    const std::string text = value(names).value_or("");
    if (text.empty()) continue;
    found.source = *std::ranges::find_if(
        names, [&](const std::string& name) { return value({name}) == text; });
    const engine_settings::Words keys =
        is_file ? split(engine_settings::first_key_line(read_named(text)), "")
                : split(text, ",\r\n");
    if (keys.empty() || has_control(keys.front())) continue;
    found.key = keys.front();
    break;
  }
  return found;
}

std::string EngineSettings::variable(const std::string& name) const {
  std::string found = command_.variable(name);
  for (const std::string& word : before_) {
    if (word.starts_with(name + "=")) found = word.substr(name.size() + 1);
  }
  return found;
}

std::string EngineSettings::read_named(const std::string& path) const {
  return files_ == SettingsFiles::All ? command_.read_file(path) : "";
}

/// Empty: it is not known. systemd gives only root's units neither HOME nor USER.
std::string EngineSettings::user_folder() const {
  if (std::string named = variable("XDG_CONFIG_HOME"); !named.empty()) return named;
  if (const std::string home = variable("HOME"); !home.empty()) return home + "/.config";
  const std::string user = variable("USER");
  return user.empty() || user == "root" ? "/root/.config" : "";
}

bool EngineSettings::holds(const std::string& condition) const {
  const std::string name = condition.substr(0, condition.find('='));
  const std::optional<std::string> found = value({name});
  if (name != condition) return found == condition.substr(name.size() + 1);
  if (!engine_settings::is_flag(name) || !has_flag(arguments_, name)) {
    const bool is_zero = found == "0" && !config_value(yaml_, {name});  // YAML's may be a rank
    return found && !is_zero && !engine_settings::is_off(*found);
  }
  // What follows a flag is its value, or after a switch any other argument.
  const std::optional<std::string> next = flag_value(arguments_, {name});
  return next != "" && next != "-1";
}

}  // namespace fettle::spec
