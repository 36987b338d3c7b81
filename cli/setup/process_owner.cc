#include "cli/setup/process_owner.h"

#include <sys/stat.h>
#include <unistd.h>

#include <filesystem>

#include "base/text.h"
#include "cli/setup/look.h"
#include "io/host/accounts.h"
#include "io/host/proc_files.h"
#include "io/host/unit.h"
#include "io/loop/timer.h"

namespace fettle::cli::setup {
namespace {

/// The ID itself, if the name would not fit into `USER/UNIT`.
std::string name_of_user(const std::string& uid) {
  const auto account = io::find_account(uid);
  return account && core::is_unit_option(account->name + "/a.service") ? account->name : uid;
}

}  // namespace

std::string user_unit_of(const std::string& process) {
  const auto [uid, name] = core::systemd_unit_of(user_unit_in(read_proc(process + "/cgroup")));
  return name.empty() ? "" : name_of_user(uid) + "/" + name;
}

std::optional<int> main_pid_of_user_unit(const std::string& unit) {
  constexpr core::Duration kRespondsWithin = std::chrono::seconds(5);
  std::optional<int> pid;
  io::Loop loop;
  io::Timer deadline(loop);
  deadline.start(kRespondsWithin, [&] { loop.stop(); });
  const io::Unit link(loop, unit, [&](const Result<core::UnitFacts>& facts) {
    if (facts) pid = static_cast<int>(facts->pid);
    loop.stop();
  });
  loop.run();
  return pid;
}

bool lingers(const std::string& user) {
  const auto account = io::find_account(user);
  return account && access(("/var/lib/systemd/linger/" + account->name).c_str(), F_OK) == 0;
}

std::optional<BareProcess> read_bare_process(const Listener& listener) {
  const std::string process = "/proc/" + listener.opener;
  BareProcess bare{.arguments = arguments_of(process)};
  std::error_code failed;
  bare.folder = std::filesystem::read_symlink(process + "/cwd", failed);
  struct stat owner{};
  if (failed || bare.arguments.empty() || stat(process.c_str(), &owner) != 0) return std::nullopt;
  bare.user = name_of_user(std::to_string(owner.st_uid));
  // The Python of a virtual environment is a link, and must be run by that name.
  const std::string& first = bare.arguments.front();
  bare.program = first.contains('/')
                     ? (std::filesystem::path(bare.folder) / first).lexically_normal()
                     : std::filesystem::read_symlink(process + "/exe", failed);
  return bare;
}

bool is_engine_parent(int pid) { return io::short_name_of(pid) == "engine-parent"; }

bool is_in_container(int pid) {
  struct stat other{}, own{};
  return stat(("/proc/" + std::to_string(pid) + "/ns/pid").c_str(), &other) == 0 &&
         stat("/proc/self/ns/pid", &own) == 0 && other.st_ino != own.st_ino;
}

bool belongs_to_up(const Listener& listener) {
  const auto is_up = [](const std::string& pid) {
    constexpr std::size_t kFirstWords = 4;  // `fettle --name chat up`
    if (io::short_name_of(pid_of("/proc/" + pid)) != "fettle") return false;
    Words words = split(joined(arguments_of("/proc/" + pid), " "), " ");
    words.resize(kFirstWords);
    return has(words, "up");
  };
  return runs_under_up(listener) || std::ranges::any_of(listener.pids, is_up) ||
         std::ranges::any_of(listener.ancestors, is_up);
}

bool runs_under_up(const Listener& listener) {
  return std::ranges::any_of(listener.ancestors, [](const std::string& pid) {
    return is_engine_parent(pid_of("/proc/" + pid));
  });
}

}  // namespace fettle::cli::setup
