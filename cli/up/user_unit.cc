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

}  // namespace

std::string unit_text(const std::string& program, const std::string& name,
                      const std::string& state_home) {
  return joined(
      {std::string(kUnitHeading) + ", which overwrites it.", "[Unit]",
       "Description=The inference engine " + name + ", watched by Fettle",
       "StartLimitIntervalSec=0", "[Service]",
       "ExecStart=" + unit_word(program) + " up --name " + name,
       "Environment=" + unit_word("XDG_STATE_HOME=" + state_home), "Restart=always",
       "RestartSec=30", "# Fettle stops the engine itself, and repairs a kill for memory.",
       "KillMode=mixed", "OOMPolicy=continue", "[Install]", "WantedBy=default.target\n"},
      "\n");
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
