#include "cli/up/user_unit.h"

#include "base/text.h"
#include "cli/setup/words.h"

namespace fettle::cli::up {
namespace {

std::string unit_word(const std::string& text) {
  std::string word;
  for (const char c : text) {
    if (c == '"' || c == '\\') word += '\\';
    if (c == '%') word += c;
    word += c;
  }
  return '"' + printable(word) + '"';
}

constexpr std::string_view kStateHomeLine = "Environment=\"XDG_STATE_HOME=";
constexpr std::string_view kScriptName = "/engine.sh";

bool is_shell_name(const std::string& name) {
  const auto fits = [](unsigned char c) { return std::isalnum(c) != 0 || c == '_'; };
  return !name.empty() && std::isdigit(name.front()) == 0 && std::ranges::all_of(name, fits);
}

/// The engine starts without a Fettle that does not run. But if the program's folder is missing
/// too, its disk may be mounted later, so the start fails.
std::string start_line(const std::string& program, const std::string& name) {
  std::string argument;
  for (const char c : unit_word(program)) argument.append(c == '$' ? 2 : 1, c);
  const std::string script = "$$XDG_STATE_HOME/fettle/" + name + std::string(kScriptName);
  return R"(ExecStart=/bin/sh -c 'if "$$0" --version >/dev/null || [ ! -d "$${0%%/*}" ]; )"
         R"(then exec "$$0" up --name )" +
         name +
         R"(; fi; echo "Fettle cannot run, so nothing watches this engine."; exec /bin/sh ")" +
         script + "\"' " + argument;
}

}  // namespace

std::string unit_text(const std::string& program, const std::string& name,
                      const std::string& state_home) {
  return joined(
      {std::string(kUnitHeading) + ", which overwrites it.", "[Unit]",
       "Description=The inference engine " + name + ", watched by Fettle",
       "StartLimitIntervalSec=0", "[Service]", start_line(program, name), "SyslogIdentifier=fettle",
       "Environment=" + unit_word("XDG_STATE_HOME=" + state_home), "Restart=always",
       "RestartSec=30", "# Fettle stops the engine itself, and repairs a kill for memory.",
       "KillMode=mixed", "OOMPolicy=continue",
       "# Running requests get 30 s, and then the engine gets systemd's usual 90 s.",
       "TimeoutStopSec=2min", "[Install]", "WantedBy=default.target\n"},
      "\n");
}

bool outlasts_program(const std::string& unit) { return unit.contains(kScriptName); }

std::string state_home_in(const std::string& unit) {
  std::string folder;
  const std::size_t line = unit.find(kStateHomeLine);
  if (line == std::string::npos) return folder;
  for (std::size_t i = line + kStateHomeLine.size(); i + 1 < unit.size() && unit[i] != '"'; ++i) {
    if (unit[i] == '\\' || unit[i] == '%') ++i;
    folder += unit[i];
  }
  return folder;
}

std::string script_text(const PlainEngine& engine) {
  std::string text = std::string(kUnitHeading) + ". It starts the engine without Fettle.\n";
  for (const auto& [name, value] : engine.environment) {
    // With `command`, a variable that is read-only in this shell does not end the script.
    if (is_shell_name(name))
      text += "command export " + name + "=" + setup::exact_shell_word(value) + "\n";
  }
  text += "cd " + setup::exact_shell_word(engine.folder) + " &&\n  exec";
  for (const std::string& word : engine.command) text += " " + setup::exact_shell_word(word);
  return text + "\n";
}

bool is_session_variable(const std::string& name) {
  constexpr std::string_view kNames =
      "_ COLORTERM COLUMNS CREDENTIALS_DIRECTORY DESKTOP_SESSION DISPLAY EDITOR INVOCATION_ID "
      "JOURNAL_STREAM LINES LS_COLORS MAIL MANAGERPID MOTD_SHOWN NOTIFY_SOCKET OLDPWD PAGER PS1 "
      "PWD SESSION_MANAGER SHLVL STY TERM WAYLAND_DISPLAY WINDOW WINDOWID XAUTHORITY "
      "XDG_CURRENT_DESKTOP XDG_RUNTIME_DIR XDG_SEAT XDG_STATE_HOME XDG_VTNR";
  constexpr std::string_view kPrefixes =
      "DBUS_ GNOME_ GPG_ GTK_ KDE_ LESS QT_ SSH_ SUDO_ SYSTEMD_ TERM_ TMUX VSCODE_ VTE_ WATCHDOG_ "
      "XDG_SESSION_";
  return setup::has(setup::split(kNames, " "), name) ||
         std::ranges::any_of(setup::split(kPrefixes, " "),
                             [&](const std::string& prefix) { return name.starts_with(prefix); });
}

}  // namespace fettle::cli::up
