#include "cli/up/entrypoint.h"

#include <fcntl.h>
#include <sys/file.h>
#include <sys/stat.h>
#include <unistd.h>

#include <algorithm>
#include <cstdio>
#include <cstdlib>
#include <filesystem>

#include "base/text.h"
#include "cli/setup/override/container_command.h"
#include "cli/setup/override/launcher.h"
#include "cli/up/own_alerts.h"
#include "cli/up/step_aside.h"
#include "io/loop/files.h"

namespace fettle::cli::up {
namespace {

/// Even a read-only container can write there. With `ipc: host` it is the host's, so the name has
/// the number of this container's mount namespace.
std::string temporary_history() {
  struct stat mounts{};
  stat("/proc/self/ns/mnt", &mounts);
  return "/dev/shm/fettle-" + std::to_string(mounts.st_ino);
}

/// Replicas and `docker compose run` share the volume, so each container takes the first folder in
/// it that no other holds. The lock lasts until this process ends.
std::string claim_history() {
  constexpr int kContainersMax = 256;
  for (int i = 1; i <= kContainersMax; ++i) {
    std::string folder =
        setup::kHistoryMount + ("/" + std::to_string(geteuid()) + "-" + std::to_string(i));
    mkdir(folder.c_str(), S_IRWXU);
    const int held = open(folder.c_str(), O_RDONLY | O_DIRECTORY | O_CLOEXEC);
    if (held < 0) break;
    if (flock(held, LOCK_EX | LOCK_NB) == 0) return folder;
    close(held);
  }
  return temporary_history();
}

/// The launcher's first run. The parent is its shell, and /proc has the variables that it was
/// given.
[[noreturn]] void print_environment_of_shell() {
  constexpr std::size_t kVariableBytesMax = 120000;  // Linux allows 128 KiB
  const auto text =
      io::read_file("/proc/" + std::to_string(getppid()) + "/environ", kVariableBytesMax);
  const std::string saved =
      setup::saved_environment(setup::split(text.value_or(""), std::string_view("\0", 1)));
  if (!text || saved.size() > kVariableBytesMax) {
    std::fputs("fettle: The container's variables are too large, or cannot be read.\n", stderr);
    std::_Exit(EXIT_FAILURE);
  }
  std::_Exit(std::fputs(saved.c_str(), stdout) >= 0 && std::fflush(stdout) == 0 ? 0 : EXIT_FAILURE);
}

/// This process is loaded by now, so a preloaded library does not reach it any more.
void restore_environment() {
  const char* value = std::getenv(setup::kSavedEnvironment);
  if (value == nullptr) return;
  if (std::string_view(value) == setup::kPrintEnvironment) print_environment_of_shell();
  const auto entries = setup::environment_saved_in(value);
  if (!entries) return;
  clearenv();
  for (const std::string& entry : *entries) {
    const std::size_t equals = entry.find('=');
    if (equals != std::string::npos) setenv(entry.substr(0, equals).c_str(), &entry[equals + 1], 1);
  }
}

}  // namespace

Result<setup::ContainerSettings> enter_container(Options& options) {
  restore_environment();
  constexpr std::size_t kSettingsBytesMax = std::size_t{1} << 20U;
  const std::string file = setup::kCopyMount + ("/" + setup::settings_file_of(options.name));
  const auto settings =
      setup::container_settings_in(io::read_file(file, kSettingsBytesMax).value_or(""));
  if (!settings) {
    const std::string why = printable(file) +
                            " is missing or damaged. Run `fettle setup --in-place --receiver URL` "
                            "in the folder of the Compose project.";
    if (options.after_dashes.empty()) return fail(Code::Invalid, why);
    std::fprintf(stderr, "fettle: The engine runs without Fettle. %s\n", why.c_str());
    run_without_fettle(options.after_dashes);
  }
  options.after_dashes = settings->command_for(options.after_dashes);
  if (options.after_dashes.empty()) return fail(Code::Invalid, "The service has no command.");
  if (!setup::engine_in(options.after_dashes, setup::this_host())) {
    std::fputs("fettle: This command starts no known engine, so it runs without Fettle.\n", stderr);
    run_without_fettle(options.after_dashes);
  }
  options.receiver = settings->receiver;
  options.receiver_kind = settings->receiver_kind;
  use_state_home(claim_history());
  return *settings;
}

void drop_preloading(std::vector<std::string>& environment) {
  std::erase_if(environment, [](const std::string& entry) {
    return setup::has(setup::preloading_variables(), entry.substr(0, entry.find('=')));
  });
}

bool has_lost_override() {
  struct stat entry{};
  const std::string file = std::string(setup::kCopyMount) + "/" + setup::kOverrideLink;
  return stat(file.c_str(), &entry) == 0 && entry.st_nlink == 1;
}

void report_lost_override(const Settings& settings) {
  const std::string text =
      "The container stops, and Fettle's override was removed from its project or replaced, "
      "as by `git clean`. So the engine may come back without Fettle. In the project's folder, "
      "run `fettle setup --in-place && docker compose up -d`.";
  std::fprintf(stderr, "fettle: %s\n", text.c_str());
  if (const auto sent = send_own_alert(settings, {OwnAlert::About::Outage, "unwatched", text});
      !sent)
    std::fprintf(stderr, "fettle: %s\n", sent.error().what.c_str());
}

Status prepare_volume() {
  if (chmod(setup::kHistoryMount, ACCESSPERMS | S_ISVTX) == 0) return {};
  return io::system_error(setup::kHistoryMount);
}

std::string about_lost_history() {
  if (state_home() != temporary_history()) return "";
  return "The history ends with this container, whose user cannot write to a new volume. Run "
         "`fettle setup --in-place` again, and then restart the container.";
}

bool find_history_in_container() {
  std::error_code ignored;
  const std::string program = std::filesystem::read_symlink("/proc/self/exe", ignored);
  if (!program.starts_with(setup::kCopyMount + std::string("/"))) return false;
  setup::Words folders = io::glob(setup::kHistoryMount + std::string("/*"));
  folders.push_back(temporary_history());
  for (const std::string& folder : folders) {
    use_state_home(folder);
    // The holder in another container has no PID here.
    const auto runs_here = [](const Paths& paths) { return holder_of(paths) > 0; };
    if (std::ranges::any_of(paths_of_all_names(), runs_here)) return true;
  }
  use_state_home(setup::kHistoryMount + ("/" + std::to_string(geteuid()) + "-1"));
  return true;
}

}  // namespace fettle::cli::up
