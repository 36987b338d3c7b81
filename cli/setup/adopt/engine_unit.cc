#include "cli/setup/adopt/engine_unit.h"

#include "base/text.h"
#include "cli/setup/unit/drop_in.h"

namespace fettle::cli::setup::adopt {
namespace {

/// `${port}` belongs to a shell.
std::string with_port_variable(std::string word) {
  for (std::size_t at = word.find(kPortPlaceholder); at != std::string::npos;
       at = word.find(kPortPlaceholder, at + 1)) {
    if (at == 0 || word[at - 1] != '$')
      word.replace(at, kPortPlaceholder.size(), std::string("${") + kPortVariable + "}");
  }
  return word;
}

bool is_variable_name(const std::string& name) {
  const auto fits = [](unsigned char c) { return std::isalnum(c) != 0 || c == '_'; };
  return !name.empty() && std::isdigit(static_cast<unsigned char>(name.front())) == 0 &&
         std::ranges::all_of(name, fits);
}

}  // namespace

std::string engine_unit_text(const EngineStart& start) {
  // `env` searches the user's PATH, and no word after it can be a prefix such as `+`.
  Words command{"/usr/bin/env"};
  for (const std::string& word : start.command) {
    const std::string quoted = quoted_unit_word(word);
    command.push_back(start.port == 0 ? quoted : with_port_variable(quoted));
  }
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
  if (start.port != 0)
    lines.push_back(std::string("Environment=") + kPortVariable + "=" + std::to_string(start.port));
  lines.insert(lines.end(), {"ExecStart=" + joined(command, " "), "SyslogIdentifier=" + start.name,
                             "Restart=on-failure", "RestartSec=30", "[Install]",
                             "WantedBy=multi-user.target\n"});
  return joined(lines, "\n");
}

std::string variables_text(const std::map<std::string, std::string>& variables) {
  std::string text;
  for (const auto& [name, value] : variables) {
    if (!is_variable_name(name) || name.starts_with("FETTLE_")) continue;
    text += name + "=\"";
    for (const char c : value) {
      if (std::string_view("\"\\`$").contains(c)) text += '\\';
      text += c;
    }
    text += "\"\n";
  }
  return text;
}

}  // namespace fettle::cli::setup::adopt
