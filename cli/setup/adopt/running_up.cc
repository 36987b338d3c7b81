#include "cli/setup/adopt/running_up.h"

#include <unistd.h>

#include <filesystem>

#include "base/text.h"
#include "cli/setup/process_owner.h"
#include "core/model/model.h"
#include "io/host/proc_files.h"
#include "io/host/process.h"
#include "io/loop/timer.h"

namespace fettle::cli::setup::adopt {
namespace {

/// Empty: the unit is not from `fettle up --install`.
std::string name_in_unit(const std::string& unit) {
  constexpr std::string_view kBefore = "fettle-up-", kAfter = ".service";
  const std::string own = core::systemd_unit_of(unit).name;
  if (!own.starts_with(kBefore) || !own.ends_with(kAfter)) return "";
  const std::string name = own.substr(kBefore.size(), own.size() - kBefore.size() - kAfter.size());
  return core::is_name(name) ? name : "";
}

}  // namespace

std::vector<RunningUp> find_running_ups() {
  std::vector<RunningUp> all;
  for (const pid_t pid : io::all_processes()) {
    if (!is_engine_parent(pid)) continue;
    const std::string process = "/proc/" + std::to_string(pid);
    const auto uid = io::user_of(pid);
    if (!uid || is_in_container(pid)) continue;
    const std::string id = std::to_string(*uid);
    RunningUp up{pid, io::find_account(id).value_or(io::Account{.name = id})};
    up.unit = user_unit_of(process);
    const auto manager = io::find_account(core::systemd_unit_of(up.unit).user);
    if (manager && manager->uid == *uid) up.name = name_in_unit(up.unit);
    up.variables = {"HOME=" + up.user.home, "XDG_RUNTIME_DIR=" + up.user.runtime_folder()};
    for (const std::string& one : split(io::text_of_process(pid, "environ"), {"\0", 1})) {
      if (one.starts_with("XDG_STATE_HOME=") || one.starts_with("XDG_CONFIG_HOME="))
        up.variables.push_back(one);
    }
    all.push_back(std::move(up));
  }
  std::ranges::sort(all, {}, &RunningUp::name);
  return all;
}

Result<std::string> hand_over(const RunningUp& up, const std::string& step) {
  constexpr core::Duration kStepWithin = std::chrono::minutes(2);
  constexpr std::size_t kOutputBytesMax = std::size_t{16} << 20U, kErrorBytesMax = 1000;
  std::error_code unknown;
  io::ProcessCommand command{{std::filesystem::read_symlink("/proc/self/exe", unknown).string(),
                              "up", "--name", up.name, "--hand-over", step},
                             up.variables,
                             kOutputBytesMax};
  if (geteuid() != up.user.uid) command.identity = io::identity_of(up.user);
  io::Loop loop;
  io::Processes processes(loop);
  io::ProcessEnd end{.output = "It did not end within " + core::to_string(kStepWithin) + "."};
  FETTLE_TRY(const io::Process process, processes.start(command, [&](io::ProcessEnd ended) {
    end = std::move(ended);
    loop.stop();
  }));
  io::Timer limit(loop);
  limit.start(kStepWithin, [&] { loop.stop(); });
  loop.run();
  if (end.how == io::ProcessEnd::How::Exited && end.value == 0) return end.output;
  if (end.how == io::ProcessEnd::How::NotStarted)
    return fail(Code::Io, up.user.name + " cannot run " + command.argv.front() + ".");
  return fail(Code::Io, printable(shortened(joined(split(end.output, "\n"), " "), kErrorBytesMax)));
}

bool has_ended(const RunningUp& up) { return !is_engine_parent(up.pid); }

}  // namespace fettle::cli::setup::adopt
