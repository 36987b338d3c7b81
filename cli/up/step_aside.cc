#include "cli/up/step_aside.h"

#include <sys/wait.h>
#include <unistd.h>

#include <csignal>
#include <cstring>
#include <filesystem>
#include <print>
#include <thread>

#include "base/text.h"
#include "cli/up/own_alerts.h"
#include "cli/up/supervisor.h"
#include "io/host/proc_files.h"

namespace fettle::cli::up {
namespace {

void restore_signals() {
  std::signal(SIGPIPE, SIG_DFL);
  sigset_t none;
  sigemptyset(&none);
  pthread_sigmask(SIG_SETMASK, &none, nullptr);
}

/// It tries for ten minutes, since the network may come up later. The sender is a grandchild, so
/// the engine does not take it for a child of its own.
void alert_in_background(const Settings& settings, const std::string& text) {
  constexpr int kTries = 60;
  constexpr auto kAgainAfter = std::chrono::seconds(10);
  const pid_t child = fork();
  if (child != 0) return static_cast<void>(waitpid(child, nullptr, 0));
  if (fork() != 0) std::_Exit(EXIT_SUCCESS);
  close_range(STDERR_FILENO + 1, ~0U, 0);
  set_title("fettle alert");
  for (int i = 0; i < kTries; ++i) {
    const auto sent = send_own_alert(settings, {OwnAlert::About::Outage, "unwatched", text});
    if (sent) break;
    if (i == 0) std::println(stderr, "fettle: {}", sent.error().what);
    std::this_thread::sleep_for(kAgainAfter);
  }
  std::_Exit(EXIT_SUCCESS);
}

}  // namespace

void run_without_fettle(setup::Words command) {
  constexpr int kNotExecutable = 126, kNotFound = 127;
  const std::vector<char*> argv = setup::exec_array_of(command);
  restore_signals();
  execvp(argv.front(), argv.data());
  const int code = errno;
  std::fprintf(stderr, "fettle: cannot run %s: %s\n", printable(command.front()).c_str(),
               std::strerror(code));
  std::_Exit(code == ENOENT ? kNotFound : kNotExecutable);
}

void step_aside(const Settings& settings, const std::string& why) {
  const std::string again = settings.container ? "restart its container"
                            : settings.is_unit ? "repeat `fettle up --install`"
                                               : "start `fettle up` again";
  const std::string text = "The engine runs without Fettle, at its own address. " + why +
                           (why.ends_with('.') ? "" : ".") + " To do: remove that cause, and " +
                           again + ".";
  std::fprintf(stderr, "fettle: %s\n", text.c_str());
  std::fflush(nullptr);
  restore_signals();
  alert_in_background(settings, text);
  if (!settings.folder.empty() && chdir(settings.folder.c_str()) != 0) {
    std::perror(printable(settings.folder).c_str());
    std::_Exit(EXIT_FAILURE);
  }
  setup::Words command = settings.command;
  if (settings.in_place) {
    const auto plain =
        setup::fill_placeholders(command, setup::this_host().environment, settings.listen);
    command = plain.command;
    for (const auto& [name, value] : plain.variables) setenv(name.c_str(), value.c_str(), 1);
  }
  run_without_fettle(std::move(command));
}

OwnStart::OwnStart() {
  const std::string line = io::text_of_process(getpid(), "cmdline");
  for (std::size_t at = 0; at < line.size(); at += arguments_.back().size() + 1)
    arguments_.emplace_back(&line[at]);  // an argument may be empty
  std::error_code ignored;
  program_ = std::filesystem::read_symlink("/proc/self/exe", ignored);
  for (char** entry = environ; *entry != nullptr; ++entry) environment_.emplace_back(*entry);
}

void OwnStart::repeat() {
  std::fflush(nullptr);
  restore_signals();
  execve(program_.c_str(), setup::exec_array_of(arguments_).data(),
         setup::exec_array_of(environment_).data());
}

}  // namespace fettle::cli::up
