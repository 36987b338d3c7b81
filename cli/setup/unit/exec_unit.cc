#include "cli/setup/unit/exec_unit.h"

#include <unistd.h>

#include <cstdio>
#include <cstdlib>

#include "base/text.h"
#include "cli/commands/commands.h"
#include "cli/setup/unit/find_units.h"
#include "io/loop/descriptor.h"

namespace fettle::cli::setup {
namespace {

constexpr int kExitNotExecuted = 203;  // as systemd has it

void log_for_unit(const std::string& text) {
  std::fprintf(stderr, "fettle: %s\n", printable(text).c_str());
}

/// Refused: the unit must not start.
Result<Words> read_owners_command(const std::string& name, const Variables& variables) {
  FETTLE_TRY(const UnitFiles unit, read_unit_files(name));
  FETTLE_TRY(const StartLine line, start_line_of(unit));
  if (outranks_owner(unit, line)) {
    return fail(Code::Refused, drop_in_path_of(name) +
                                   " has the prefix `+` or `!`, which the unit no longer has. "
                                   "Remove it from the `ExecStart=` there too.");
  }
  return expand_command(line, name, variables);
}

/// systemd looks for a program without a slash in fixed folders, whatever `PATH` says.
int become(Words command) {
  std::vector<char*> argv;
  for (std::string& word : command) argv.push_back(word.data());
  argv.push_back(nullptr);
  for (const char* folder : {"/usr/local/sbin/", "/usr/local/bin/", "/usr/sbin/", "/usr/bin/"}) {
    if (!command.front().contains('/')) execv((folder + command.front()).c_str(), argv.data());
  }
  execvp(argv.front(), argv.data());
  log_for_unit(io::system_error("execute " + command.front()).error().what);
  return kExitNotExecuted;
}

}  // namespace

int exec_unit(const Words& arguments) {
  if (arguments.empty()) return 0;
  const auto move = arguments.size() > 3 ? read_move(arguments[1], arguments[2]) : std::nullopt;
  if (!move) return say({Code::Invalid, "exec-unit is only for the drop-in of setup --in-place."});
  InPlaceHost host = this_host();
  host.output_of = [](const Words&) { return std::string(); };
  add_move_variables(*move, host.environment);
  const auto owners = read_owners_command(arguments[0], host.environment);
  if (!owners && owners.error().code == Code::Refused) return say(owners.error());
  if (!owners) log_for_unit("Starting the drop-in's copy of the command: " + owners.error().what);
  InPlaceWish wish{owners.value_or(Words(arguments.begin() + 3, arguments.end())),
                   move->engine.port};
  wish.engine_host = move->engine.host;
  const auto stated = plan_unit_command(wish, host);
  if (stated && stated->listen != move->listen && stated->listen.front() != move->engine) {
    log_for_unit("The unit names " + addresses_text(stated->listen) +
                 ", but its clients' address is still " + addresses_text(move->listen) +
                 ". See: fettle doctor");
  }
  wish.listen = move->listen.front();
  InPlace plan = plan_unit_command(wish, host).value_or(InPlace{.command = wish.command});
  add_move_variables(*move, plan.variables);
  for (const auto& [name, value] : plan.variables)
    setenv(name.c_str(), value.c_str(), 1);  // NOLINT(concurrency-mt-unsafe): there is one thread
  return become(plan.command);
}

}  // namespace fettle::cli::setup
