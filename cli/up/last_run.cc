#include "cli/up/last_run.h"

#include <sys/stat.h>
#include <unistd.h>

#include "base/text.h"
#include "cli/commands/stored_history.h"
#include "cli/up/folder.h"
#include "cli/up/user_unit.h"
#include "io/loop/files.h"

namespace fettle::cli::up {
namespace {

std::string how_it_ended(const LastRun& run, core::WallTime now) {
  if (run.state == LastRun::State::Killed) return " It was killed, or the host lost power.";
  if (run.end.empty()) return "";
  return " It ended at " + time_and_age(run.ended_at, now) + ". " + printable(run.end);
}

std::string how_to_start(const LastRun& run) {
  if (run.name.empty()) return "\nStart it: repeat your `fettle up` command";
  if (run.end == kTakenOver) return "\nIts state: sudo fettle status";
  if (!run.is_installed) return "\nStart it: fettle up --name " + run.name + " -- COMMAND";
  const std::string unit = unit_of_name(run.name);
  return "\nStart it: systemctl --user restart " + unit + "\nIts log: journalctl --user-unit " +
         unit;
}

}  // namespace

LastRun read_last_run(const Paths& paths) {
  constexpr std::size_t kEndBytesMax = 4096;
  const auto exists = [](const std::string& path) { return access(path.c_str(), F_OK) == 0; };
  LastRun run{.name = paths.name,
              .is_installed = exists(paths.installation()),
              .has_history = !paths.name.empty() && exists(paths.data())};
  if (holder_of(paths)) {
    run.state = exists(paths.spec()) ? LastRun::State::Changing : LastRun::State::WaitsForEngine;
    return run;
  }
  if (exists(paths.run())) run.state = LastRun::State::Killed;
  run.end = io::read_file(paths.lock(), kEndBytesMax).value_or("");
  struct stat lock{};
  if (stat(paths.lock().c_str(), &lock) == 0) run.ended_at.ms = std::int64_t{lock.st_mtime} * 1000;
  return run;
}

std::string describe(const LastRun& run, core::WallTime now) {
  const std::string who = run.name.empty() ? "Your `fettle up`" : run.name;
  if (run.state == LastRun::State::WaitsForEngine)
    return who + " still waits for its engine to respond. Try again then.";
  if (run.state == LastRun::State::Changing)
    return who + " is starting or stopping. Try again in a moment.";
  if (run.state != LastRun::State::Killed && run.end.starts_with(kSteppedAside)) {
    return who + " is not watched since " + time_and_age(run.ended_at, now) + ". " +
           printable(run.end) + "\nTo do: remove that cause, and start it with Fettle again";
  }
  return who + (run.is_installed ? " is installed, and does not run." : " does not run.") +
         how_it_ended(run, now) + how_to_start(run) +
         (run.has_history ? "\nIts history: fettle incidents --name " + run.name : "");
}

}  // namespace fettle::cli::up
