#include "cli/up/repeat.h"

#include <fcntl.h>
#include <sys/file.h>

#include <cstdio>
#include <filesystem>
#include <thread>

#include "cli/client/client.h"
#include "cli/up/folder.h"
#include "core/act/confidences.h"
#include "io/host/engine_link.h"
#include "io/host/start_files.h"

namespace fettle::cli::up {
namespace {

bool exists_now(const std::string& path) { return access(path.c_str(), F_OK) == 0; }

bool can_run(const std::filesystem::path& program) {
  std::error_code failed;
  return std::filesystem::is_regular_file(program, failed) && access(program.c_str(), X_OK) == 0;
}

/// Of the present start. Empty: it has logged none, or its parent does not respond.
std::string newest_log_line(const Paths& paths) {
  constexpr std::size_t kBytesMax = 160;
  io::Loop loop;
  io::Timer limit(loop);
  limit.start(std::chrono::seconds(1), [&] { loop.stop(); });
  const io::EngineLink link(loop, paths.engine_socket(),
                            [&](const auto& /*facts*/) { loop.stop(); });
  loop.run();
  const io::EngineState& state = link.state();
  if (state.log.empty() || state.log.back().at < state.started) return "";
  return shortened(printable(core::without_confidences(state.log.back().text)), kBytesMax);
}

/// Prints each step once, and during a start the engine's newest line.
class TrialProgress {
 public:
  explicit TrialProgress(const Settings& settings) : settings_(settings) {}

  void show(const TrialReport& report) {
    constexpr core::Duration kLogLineEvery = std::chrono::seconds(5);
    if (report.run != 0 && !std::exchange(has_run_, true)) {
      std::printf("Ctrl-C ends only this command. To take the change back: %s cancel %s\n",
                  settings_.cli().c_str(), std::to_string(report.run).c_str());
    }
    if (std::exchange(step_, report.text) != report.text) print(report.text);
    if (!step_.contains("Starting") || io::Loop::now() < printed_at_ + kLogLineEvery) return;
    const std::string line = newest_log_line(settings_.paths);
    const bool is_new = std::exchange(log_line_, line) != line;
    if (is_new || io::Loop::now() >= printed_at_ + 6 * kLogLineEvery)
      print(is_new && !line.empty() ? "  " + line : "  It is still starting.");
  }

 private:
  void print(const std::string& line) {
    printed_at_ = io::Loop::now();
    const auto seconds = std::chrono::floor<std::chrono::seconds>(printed_at_ - began_);
    std::printf("%4d s  %s\n", static_cast<int>(seconds.count()), printable(line).c_str());
    std::fflush(stdout);
  }

  const Settings& settings_;
  core::Time began_ = io::Loop::now(), printed_at_ = began_;
  std::string step_, log_line_;
  bool has_run_ = false;
};

}  // namespace

Result<io::Descriptor> lock_installation(const Paths& paths) {
  if (!is_private(paths.home())) return io::Descriptor();
  io::Descriptor lock(
      open(paths.installation_lock().c_str(), O_RDWR | O_CREAT | O_CLOEXEC, kPrivateFile));
  if (lock.get() < 0) return io::system_error(paths.installation_lock());
  // A start on trial that has not even reached fettled may be replaced.
  const bool has_trial = holder_of(paths) && exists_now(paths.trial()) && exists_now(paths.spec());
  if (flock(lock.get(), LOCK_EX | LOCK_NB) == 0 && !has_trial) return lock;
  std::string text = "Another --install of " + paths.name + " is under way. Wait for its outcome";
  if (const auto report = read_trial_report(paths); has_trial && report && report->run != 0)
    text +=
        ", or take it back: fettle --name " + paths.name + " cancel " + std::to_string(report->run);
  return fail(Code::Conflict, text + ".");
}

Present find_present(const Settings& settings) {
  const Paths& paths = settings.paths;
  const auto record = read_record(paths);
  const auto holder = holder_of(paths);
  Present present{.has_served = record && record->served,
                  .is_stopped = exists_now(paths.stopped())};
  if (!record || !holder || !exists_now(paths.spec())) return present;
  present.is_watched = true;
  present.takes_commands = record->takes_commands;
  std::error_code failed;
  present.is_other_program = !std::filesystem::equivalent(
      "/proc/self/exe", "/proc/" + std::to_string(*holder) + "/exe", failed);
  const auto node = Client({.socket = paths.socket()}).get("/v1/nodes/" + record->server.name);
  present.is_down = node && node->value("verdict", "") == "down";
  present.old_addresses = joined(record->addresses_in_place);
  if (settings.in_place) present.new_addresses = joined(settings.in_place->addresses());
  return present;
}

Status check_start_files(const Settings& settings) {
  const std::string& program = settings.command.front();
  const char* path = std::getenv("PATH");
  const auto has_it = [&](const std::string& folder) { return can_run(folder + "/" + program); };
  if (program.contains('/') && !can_run(program))
    return fail(Code::Invalid, printable(program) + " is missing, or is no executable file.");
  if (!program.contains('/') && path != nullptr &&
      std::ranges::none_of(setup::split(path, ":"), has_it))
    return fail(Code::Invalid, "The program " + printable(program) + " is not in your PATH.");
  for (const std::string model : io::models_in(settings.command, getpid())) {
    if (access(model.c_str(), R_OK) != 0)
      return fail(Code::Invalid,
                  io::system_error("The model " + printable(model)).error().what + ".");
  }
  return {};
}

Result<std::string> request_trial(const std::string& path, const Installation& installation,
                                  const Settings& settings) {
  TrialRequest request{
      .id = std::to_string(getpid()) + "@" + to_string(io::Loop::wall_now()),
      .installation = installation,
      .command = settings.in_place ? settings.in_place->command : settings.command};
  if (settings.in_place) request.moved_variables = settings.in_place->variables;
  FETTLE_CHECK(write_trial_request(path, request));
  return request.id;
}

TrialReport await_trial(const Settings& settings, const std::string& id,
                        const std::function<bool()>& unit_is_up) {
  TrialProgress progress(settings);
  for (;; std::this_thread::sleep_for(std::chrono::milliseconds(250))) {
    const bool is_up = unit_is_up();
    const auto report = read_trial_report(settings.paths);
    const bool is_own = report && report->id == id;
    if (is_own && report->is_over) return *report;
    if (!is_up) break;
    if (is_own) progress.show(*report);
  }
  return {.text =
              "Fettle ended before it reported the outcome. A command is installed only once it "
              "has served.",
          .has_error = true};
}

}  // namespace fettle::cli::up
