#include "actions/detached_command.h"

#include <unistd.h>

#include <cstring>
#include <utility>

#include "actions/runtime.h"
#include "base/bytes.h"
#include "base/text.h"
#include "io/host/accounts.h"

namespace fettle::actions {
namespace {

Argv as_transient_unit(const Argv& command, const io::Account& user, const std::string& unit,
                       const std::string& mark) {
  Argv argv = systemd_run_as(user);
  argv.insert(
      argv.end(),
      {"--unit=" + unit, "--setenv=" + mark, "--description=Restart command of a Fettle node",
       "--property=KillMode=process", "--property=TimeoutStopSec=10s",
       "--property=OOMPolicy=continue", "--property=WorkingDirectory=-~", "--"});
  for (const std::string& word : command) {
    std::string& literal = argv.emplace_back();  // systemd would expand $NAME
    for (const char c : word) literal.append(c == '$' ? 2 : 1, c);
  }
  return argv;
}

/// The shell reads no word of the command: they are its positional parameters.
Argv in_own_session(const Argv& command, const io::Account& user, const std::string& mark) {
  Argv argv{"/usr/bin/setsid", "--fork", "--wait", "/usr/bin/setpriv", "--reset-env"};
  if (user.uid != geteuid()) {
    argv.insert(argv.end(), {"--reuid=" + std::to_string(user.uid),
                             "--regid=" + std::to_string(user.gid), "--init-groups"});
  }
  argv.insert(argv.end(), {"/usr/bin/env", mark, "/bin/sh", "-c",
                           R"(exec >/dev/null 2>&1; cd; exec "$@")", "sh"});
  argv.insert(argv.end(), command.begin(), command.end());
  return argv;
}

std::string failure_of_launch(const io::ProcessEnd& end, const std::string& program) {
  using How = io::ProcessEnd::How;
  if (end.how == How::NotStarted) return program + ": " + std::strerror(end.value);
  if (end.how != How::Exited) return program + " was killed";
  if (end.value == 0) return "";
  const std::string line = printable(end.output.substr(0, end.output.find('\n')));
  return line.empty() ? "exit code " + std::to_string(end.value) : line;
}

}  // namespace

DetachedCommand::DetachedCommand(io::Loop& loop, io::Worker& files, io::Processes& processes,
                                 const core::RestartCommand& command, Ended ended)
    : loop_(loop), processes_(processes), ended_(std::move(ended)), planning_(loop) {
  const auto begin = [this](Result<Plan> plan) {
    if (!plan) return ended_(plan.error().what);
    plan_ = *std::move(plan);
    run_next();
  };
  planning_.begin(kReadWithin, begin, host_is_busy);
  planning_.answer_from(files, loop, [command] { return plan_for(command); }, host_is_busy());
}

Result<DetachedCommand::Plan> DetachedCommand::plan_for(const core::RestartCommand& command) {
  FETTLE_TRY(const io::Account user, io::account_to_run(command));
  const std::string mark = "FETTLE_RESTART_ID=" + std::to_string(io::Loop::now().ns);
  if (geteuid() != 0 || access("/run/systemd/system", F_OK) != 0) {
    return Plan{.programs = {in_own_session(command.argv, user, mark)}, .mark = mark};
  }
  // A unit keeps its name while a process that it left lives, so each run needs another name. The
  // earlier run is ended first, so that commands that hang or fail do not pile up.
  const std::string stem =
      "fettle-restart-" + std::to_string(stable_hash(core::unit_of_command(command))) + "-";
  const std::string unit = stem + std::to_string(io::Loop::wall_now().ms) + ".service";
  return Plan{.programs = {{kSystemctl, "stop", stem + "*"},
                           {kSystemctl, "reset-failed", stem + "*"},
                           as_transient_unit(command.argv, user, unit, mark)},
              .unit = unit,
              .mark = mark};
}

void DetachedCommand::run_next() {
  const Argv& argv = plan_.programs.at(begun_.size());
  auto process = processes_.start({argv, {"LANG=C"}}, [this, &argv](const io::ProcessEnd& end) {
    if (begun_.size() < plan_.programs.size()) return run_next();
    const std::string failure = failure_of_launch(end, argv.front());
    if (!failure.empty() || plan_.unit.empty()) return ended_(failure);
    systemd_.emplace(loop_, plan_.unit, [this](const auto& facts) { take_facts(facts); });
  });
  if (!process) return ended_(process.error().what);
  begun_.push_back(*std::move(process));
}

/// systemd keeps a transient unit that has failed, and forgets one that has ended well.
void DetachedCommand::take_facts(const Result<core::UnitFacts>& facts) {
  if (facts && facts->active != "failed" && facts->active != "inactive") return;
  systemd_.reset();
  if (!facts) return ended_(facts.error().what);
  if (facts->active == "inactive") return ended_("");
  ended_(facts->end.empty() ? facts->result : facts->end);
}

}  // namespace fettle::actions
