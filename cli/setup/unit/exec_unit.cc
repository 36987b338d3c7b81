#include "cli/setup/unit/exec_unit.h"

#include <unistd.h>

#include <cstdio>
#include <cstdlib>

#include "base/text.h"
#include "cli/commands/commands.h"
#include "cli/setup/look.h"
#include "cli/setup/unit/find_units.h"
#include "cli/setup/unit/unit_start.h"
#include "io/loop/descriptor.h"

namespace fettle::cli::setup {
namespace {

constexpr int kExitNotExecuted = 203;  // as systemd has it

void log_for_unit(const std::string& text) {
  std::fprintf(stderr, "fettle: %s\n", printable(text).c_str());
}

/// Takes the decision of `fettle follow-unit` out of the variables. Nothing: that has not run.
std::optional<UnitStart> take_decision(Variables& variables) {
  const auto line = variables.extract(kStartLineVariable);
  const auto why = variables.extract(kUnwatchedVariable);
  for (const char* name : {kStartLineVariable, kUnwatchedVariable})
    unsetenv(name);  // NOLINT(concurrency-mt-unsafe): there is one thread
  if (line.empty() || why.empty()) return std::nullopt;
  return UnitStart{line.mapped(), why.mapped()};
}

/// The unit's user may not steer the gateway, so the engine moves only if that has its port.
UnitStart decide_alone(const std::string& name, const Move& move) {
  UnitStart start;
  const auto sockets = read_listening("/proc/self");
  if (std::ranges::none_of(
          sockets, [&](const auto& one) { return one.second.port == move.listen.front().port; })) {
    start.why_unwatched = "The gateway does not listen at " + addresses_text(move.listen) + ".";
  }
  const UnitFiles unit = read_unit_files(name).value_or(UnitFiles{});
  const auto line = start_line_of(unit);
  if (line && outranks_owner(unit, *line))
    return {.why_unwatched = drop_in_path_of(name) + " has a prefix that the unit no longer has."};
  start.line = line ? line->prefixes + line->command : "";
  return start;
}

/// systemd looks for a program without a slash in fixed folders, whatever `PATH` says.
int become(Words command) {
  const std::vector<char*> argv = exec_array_of(command);
  for (const char* folder : {"/usr/local/sbin/", "/usr/local/bin/", "/usr/sbin/", "/usr/bin/"}) {
    if (!command.front().contains('/')) execv((folder + command.front()).c_str(), argv.data());
  }
  execvp(argv.front(), argv.data());
  log_for_unit(io::system_error("execute " + command.front()).error().what);
  return kExitNotExecuted;
}

Result<Words> words_of_start(const UnitStart& start, const std::string& unit,
                             const Variables& variables) {
  const UnitFiles files{.files = {{.text = "[Service]\nExecStart=" + start.line}}};
  FETTLE_TRY(const StartLine line, start_line_of(files));
  return expand_command(line, unit, variables);
}

}  // namespace

int exec_unit(const Words& arguments) {
  if (arguments.empty()) return 0;
  const auto move = arguments.size() > 3 ? read_move(arguments[1], arguments[2]) : std::nullopt;
  if (!move) return say({Code::Invalid, "exec-unit is only for the drop-in of setup --in-place."});
  InPlaceHost host = this_host();
  host.output_of = [](const Words&) { return std::string(); };
  const std::optional<UnitStart> decided = take_decision(host.environment);
  const UnitStart start = decided ? *decided : decide_alone(arguments[0], *move);
  const bool moves = start.why_unwatched.empty();
  if (!moves && start.line.empty()) return say({Code::Refused, start.why_unwatched});
  if (moves) add_move_variables(*move, host.environment);
  const auto owners = words_of_start(start, arguments[0], host.environment);
  if (!owners) log_for_unit("Starting the drop-in's copy of the command: " + owners.error().what);
  const Words command = owners.value_or(Words(arguments.begin() + 3, arguments.end()));
  if (!moves) {
    log_for_unit("The engine runs at its own address, without Fettle. " + start.why_unwatched);
    return become(command);
  }
  InPlaceWish wish{command, move->engine.port, move->listen.front()};
  wish.engine_host = move->engine.host;
  InPlace plan = plan_unit_command(wish, host).value_or(InPlace{.command = command});
  add_move_variables(*move, plan.variables);
  for (const auto& [name, value] : plan.variables)
    setenv(name.c_str(), value.c_str(), 1);  // NOLINT(concurrency-mt-unsafe): there is one thread
  return become(plan.command);
}

}  // namespace fettle::cli::setup
