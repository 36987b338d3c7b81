// The part of a removal that concerns `fettle up --install`.
#include <unistd.h>

#include <filesystem>
#include <set>

#include "base/text.h"
#include "cli/commands/service.h"
#include "cli/setup/process_owner.h"
#include "cli/uninstall/removal.h"
#include "cli/up/engine_command.h"
#include "cli/up/folder.h"
#include "cli/up/install.h"
#include "io/host/accounts.h"
#include "io/loop/files.h"
#include "io/loop/folder.h"

namespace fettle::cli::uninstall {
namespace {

using setup::shell_word;

std::string plain_command(const up::PlainEngine& plain) {
  constexpr std::size_t kBytesMax = 65536;
  return "cd " + shell_word(plain.folder) + " && " +
         up::shown_command(plain.command, "", kBytesMax);
}

std::string plain_unit_note(const std::string& name) {
  const std::string unit = up::unit_of_name(name);
  return unit +
         " runs its engine without Fettle from its next start. To switch now: systemctl --user "
         "restart " +
         unit;
}

std::string dead_unit_note(const std::string& name) {
  const std::string unit = up::unit_of_name(name);
  return "WARNING: " + unit + " cannot start again without Fettle. To stop it: systemctl --user " +
         "disable --now " + unit;
}

/// Local accounts, and those of a directory service that may have a running systemd.
std::vector<io::Account> other_accounts() {
  constexpr std::size_t kPasswdBytesMax = std::size_t{4} << 20U;
  setup::Words users;
  const std::string passwd = io::read_file("/etc/passwd", kPasswdBytesMax).value_or("");
  for (const std::string& line : setup::split(passwd, "\n"))
    users.push_back(line.substr(0, line.find(':')));
  for (const char* pattern : {"/var/lib/systemd/linger/*", "/run/user/*"}) {
    for (const std::string& path : io::glob(pattern)) users.push_back(io::name_in_folder(path));
  }
  std::set<uid_t> seen{geteuid()};
  std::vector<io::Account> accounts;
  for (const std::string& user : users) {
    const auto account = io::find_account(user);
    if (account && seen.insert(account->uid).second) accounts.push_back(*account);
  }
  return accounts;
}

/// Root reads only the names of a user's files.
setup::Words installed_names(const io::Account& account) {
  setup::Words names;
  for (const std::string& file :
       io::glob(account.home + "/.config/systemd/user/" + up::unit_of_name("*"))) {
    if (up::paths_of_name(up::name_of_unit(file))) names.push_back(up::name_of_unit(file));
  }
  return names;
}

/// The result of note_own_engines() in a process of that user. Empty: it failed.
setup::Words notes_of_user(const io::Account& account) {
  std::error_code ignored;  // the program then fails
  const std::string self = std::filesystem::read_symlink("/proc/self/exe", ignored);
  const auto output = run_system_program(
      {"timeout", "--signal=KILL", "20", "setpriv", "--reuid=" + std::to_string(account.uid),
       "--regid=" + std::to_string(account.gid), "--init-groups", self, "uninstall", "--package",
       "--dry-run", "--output=json"},
      {"PATH=/usr/bin:/bin", "HOME=" + account.home});
  const auto document = ordered_json::parse(output.value_or(""), nullptr, false);
  setup::Words notes;
  if (!document.contains("notes")) return notes;
  for (const ordered_json& note : document["notes"]) {
    if (note.is_string()) notes.push_back(note);
  }
  return notes;
}

}  // namespace

void add_own_engines(const std::string& name, Removal& removal) {
  const std::vector<up::InstalledEngine> engines = up::installed_engines();
  for (const up::InstalledEngine& engine : engines) {
    const up::Paths& paths = engine.paths;
    if (!name.empty() && paths.name != name) continue;
    removal.steps.push_back({"Stop the engine " + paths.name + ", and remove " +
                                 up::unit_of_name(paths.name) +
                                 " and its stored variables. Its history stays in " + paths.home(),
                             [engine] { return up::uninstall(engine); }});
    if (!engine.plain) continue;
    removal.notes.push_back("Start " + paths.name +
                            " without Fettle: " + plain_command(*engine.plain));
    setup::Words names;
    for (const auto& [variable, value] : engine.plain->environment) names.push_back(variable);
    if (!names.empty())
      removal.notes.push_back("First set those of its variables that it needs: " +
                              joined(names, " "));
  }
  const bool removes_all =
      name.empty() ? !engines.empty() : engines.size() == 1 && engines[0].paths.name == name;
  if (removes_all && setup::lingers(std::to_string(geteuid())))
    removal.notes.emplace_back(
        "Lingering stays on. If nothing else needs it: loginctl disable-linger");
}

void note_own_engines(Removal& removal) {
  for (const up::InstalledEngine& engine : up::installed_engines()) {
    if (engine.outlasts_program) {
      removal.notes.push_back(plain_unit_note(engine.paths.name));
      continue;
    }
    removal.notes.push_back(dead_unit_note(engine.paths.name));
    if (!engine.plain) continue;
    removal.notes.push_back("Then start " + engine.paths.name + " with the variables in " +
                            engine.paths.installation() + ": " + plain_command(*engine.plain));
  }
}

void note_engines_of_other_users(bool package_goes, Removal& removal) {
  for (const io::Account& account : other_accounts()) {
    const setup::Words names = installed_names(account);
    setup::Words notes = package_goes && !names.empty() ? notes_of_user(account) : setup::Words{};
    if (notes.empty()) {
      for (const std::string& name : names) {
        notes.push_back(package_goes ? dead_unit_note(name)
                                     : up::unit_of_name(name) + " stays. To remove it: fettle " +
                                           "uninstall --name " + name);
      }
    }
    for (const std::string& note : notes)
      removal.notes.push_back("For the user " + account.name + ": " + note);
  }
}

}  // namespace fettle::cli::uninstall
