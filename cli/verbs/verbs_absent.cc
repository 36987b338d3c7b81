// What a command does when no fettled responds at its socket: it says which Fettle that was and
// how to start it, and a command about the past shows the stored history.
#include <unistd.h>

#include <memory>

#include "cli/commands/stored_history.h"
#include "cli/commands/system_fettled.h"
#include "cli/up/folder.h"
#include "cli/up/last_run.h"
#include "cli/up/other_users.h"
#include "cli/verbs/verbs.h"

namespace fettle::cli {
namespace {

struct Absence {
  std::string text;      // empty: nothing is known beyond the socket's error
  std::string data_dir;  // empty: it keeps no history
};

/// For root, on a host that was not set up.
std::string about_users_of_up() {
  std::vector<std::string> lines = up::about_ups_of_other_users();
  const char* caller = std::getenv("SUDO_USER");
  const auto account = io::find_account(caller != nullptr ? caller : "root");
  if (lines.empty() && account && account->uid != 0 &&
      access((account->home + "/.local/state/fettle").c_str(), F_OK) == 0) {
    lines.emplace_back("For your own `fettle up`, leave sudo out.");
  }
  return lines.empty() ? "" : "No Fettle of the system or of root runs.\n" + joined(lines, "\n");
}

/// `wants_history`: the advice on the history is left out, since it would name this very command.
Absence absence_at(const std::string& socket, bool wants_history) {
  std::vector<up::Paths> own = up::paths_of_all_names();
  if (up::is_private(up::paths_of_user().folder)) own.push_back(up::paths_of_user());
  if (const auto paths = std::ranges::find(own, socket, &up::Paths::socket); paths != own.end()) {
    up::LastRun run = up::read_last_run(*paths);
    if (wants_history) run.has_history = false;
    return {describe(run, io::Loop::wall_now()), paths->name.empty() ? "" : paths->data()};
  }
  const auto system = system_configuration();
  if (system && system->listen_socket == socket)
    return {about_stopped_fettled(*system), system->is_agent() ? "" : system->data_dir};
  if (!system && socket == Daemon{}.socket && geteuid() == 0) return {about_users_of_up()};
  return {};
}

bool shows_history(const CLI::App& app, const Chosen& chosen) {
  return !chosen.events.follow &&
         std::ranges::any_of(
             std::array{"incidents", "runs", "slo", "events", "audit", "spec", "report"},
             [&](const char* verb) { return app.got_subcommand(verb); });
}

}  // namespace

void explain_absent_fettled(const CLI::App& app, Chosen& chosen) {
  if (app.got_subcommand("up") || app.got_subcommand("setup") || app.got_subcommand("join")) return;
  const auto has_shown = std::make_shared<bool>(false);
  chosen.common.when_absent = [has_shown, wants_history = shows_history(app, chosen)](
                                  const std::string& socket, const std::string& target,
                                  const Error& error) -> Result<io::HttpAnswer> {
    const Absence absence = absence_at(socket, wants_history);
    if (absence.text.empty()) return std::unexpected(error);
    if (!wants_history || absence.data_dir.empty()) return fail(error.code, absence.text);
    const std::string& text = absence.text;
    auto read = read_history(absence.data_dir, target);
    if (!read) return fail(error.code, text + "\n" + read.error().what);
    if (!std::exchange(*has_shown, true)) {
      std::fprintf(stderr, "%s\nSTORED: its history as of %s\n", text.c_str(),
                   time_and_age(read->as_of, io::Loop::wall_now()).c_str());
    }
    return std::move(read->response);
  };
  chosen.act = [has_shown, act = chosen.act] {
    const int code = act();
    return *has_shown ? exit_code(Code::Unreachable) : code;
  };
}

void note_other_users(const CLI::App& app) {
  const bool reports = app.got_subcommand("status") || app.got_subcommand("doctor");
  if (!reports || geteuid() != 0) return;
  for (const std::string& one : up::about_ups_of_other_users())
    std::fprintf(stderr, "%s\n", one.c_str());
}

}  // namespace fettle::cli
