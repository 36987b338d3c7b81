#include "cli/setup/adopt/engine_unit.h"

#include "base/text.h"
#include "cli/setup/unit/drop_in.h"

namespace fettle::cli::setup::adopt {
namespace {

bool is_variable_name(const std::string& name) {
  const auto fits = [](unsigned char c) { return std::isalnum(c) != 0 || c == '_'; };
  return !name.empty() && std::isdigit(static_cast<unsigned char>(name.front())) == 0 &&
         std::ranges::all_of(name, fits);
}

}  // namespace

std::string engine_unit_text(const EngineStart& start) {
  // `env` searches the user's PATH, and no word after it can be a prefix such as `+`.
  Words command{"/usr/bin/env"};
  for (const std::string& word : start.command) command.push_back(quoted_unit_word(word));
  Words settings;
  const auto use_variable = [&](std::string_view placeholder, const std::string& name,
                                const std::string& value) {
    const std::string reference = "${" + name + "}";
    for (std::string& word : command) word = with_placeholder(word, placeholder, reference);
    settings.push_back("Environment=" + name + "=" + value);
  };
  if (!start.host.empty()) use_variable(kHostPlaceholder, kHostVariable, start.host);
  if (start.port != 0) use_variable(kPortPlaceholder, kPortVariable, std::to_string(start.port));
  std::string folder;
  for (const char c : start.folder) folder.append(c == '%' ? 2 : 1, c);
  Words lines{"# Made by `fettle setup` from `fettle up --name " + start.name +
                  "`. You may edit it, and it outlasts Fettle.",
              "[Unit]",
              "Description=The inference engine " + start.name,
              "Wants=network-online.target",
              "After=network-online.target remote-fs.target",
              "StartLimitIntervalSec=0",
              "[Service]",
              "User=" + start.user,
              "WorkingDirectory=" + folder + (folder.ends_with('/') ? "" : "/"),
              "EnvironmentFile=" + variables_path_of(start.name)};
  lines.append_range(settings);
  lines.insert(lines.end(), {"ExecStart=" + joined(command, " "), "SyslogIdentifier=" + start.name,
                             "Restart=on-failure", "RestartSec=30", "[Install]",
                             "WantedBy=multi-user.target\n"});
  return joined(lines, "\n");
}

std::string variables_text(const std::map<std::string, std::string>& variables) {
  std::string text;
  for (const auto& [name, value] : variables) {
    if (is_variable_name(name) && !name.starts_with("FETTLE_")) text += variable_line(name, value);
  }
  return text;
}

}  // namespace fettle::cli::setup::adopt
