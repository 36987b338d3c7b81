#include "gateway/relay/upgrade.h"

#include <fcntl.h>
#include <spawn.h>
#include <sys/eventfd.h>
#include <sys/wait.h>

#include <array>
#include <csignal>
#include <cstdlib>
#include <span>
#include <sstream>
#include <thread>

#include "gateway/relay/log.h"

namespace fettle::gateway {
namespace {

constexpr const char* kSocketsVariable = "FETTLE_GATEWAY_SOCKETS";  // `7 127.0.0.1:8080 8 …`
constexpr const char* kOlderVariable = "FETTLE_GATEWAY_OLDER";      // PIDs

std::istringstream take_variable(const char* name) {
  const char* value = std::getenv(name);
  std::istringstream words(value == nullptr ? "" : value);
  unsetenv(name);
  return words;
}

std::vector<char*> arguments_of(std::vector<std::string>& command) {
  std::vector<char*> arguments;
  arguments.reserve(command.size() + 1);
  for (std::string& word : command) arguments.push_back(word.data());
  arguments.push_back(nullptr);
  return arguments;
}

[[noreturn]] void execute(std::vector<std::string> command, const Handover& handover) {
  std::ostringstream sockets;
  for (const auto& [listen, socket] : handover.sockets) {
    sockets << socket.get() << ' ' << listen << ' ';
  }
  std::ostringstream older;
  for (const pid_t pid : handover.older) older << pid << ' ';
  setenv(kSocketsVariable, sockets.str().c_str(), 1);
  setenv(kOlderVariable, older.str().c_str(), 1);
  const std::vector<char*> arguments = arguments_of(command);
  execv(arguments.front(), arguments.data());
  log_line(io::system_error("the old program goes on: execute " + command.front()).error().what);
  execv("/proc/self/exe", arguments.data());
  std::_Exit(EXIT_FAILURE);
}

}  // namespace

Handover take_handover() {
  Handover handover{.sockets = io::take_stored_sockets()};
  std::istringstream sockets = take_variable(kSocketsVariable);
  int descriptor = -1;
  for (std::string listen; sockets >> descriptor >> listen;) {
    handover.sockets.emplace(listen, io::Descriptor(descriptor));
  }
  std::istringstream older = take_variable(kOlderVariable);
  for (pid_t pid = 0; older >> pid;) handover.older.push_back(pid);
  handover.reloaded = !handover.older.empty();
  reap(handover.older);
  return handover;
}

Status try_program(const std::string& path) {
  std::vector<std::string> command{path, "--version"};
  std::array<int, 2> ends{};
  if (pipe2(ends.data(), O_CLOEXEC | O_NONBLOCK) != 0) return io::system_error("pipe");
  const io::Descriptor reading(ends[0]);
  const io::Descriptor writing(ends[1]);
  posix_spawn_file_actions_t actions;
  posix_spawn_file_actions_init(&actions);
  posix_spawn_file_actions_adddup2(&actions, writing.get(), STDOUT_FILENO);
  pid_t pid = 0;
  errno = posix_spawn(&pid, path.c_str(), &actions, nullptr, arguments_of(command).data(), environ);
  Status result = errno == 0 ? Status() : io::system_error("execute " + path);
  posix_spawn_file_actions_destroy(&actions);
  if (!result) return result;
  constexpr int kTries = 500;
  int ended = 0;
  for (int tries = 0; waitpid(pid, &ended, WNOHANG) == 0; ++tries) {
    if (tries == kTries) kill(pid, SIGKILL);
    std::this_thread::sleep_for(std::chrono::milliseconds(10));
  }
  std::array<char, 64> said{};
  const bool has_name = read(reading.get(), said.data(), said.size() - 1) > 0 &&
                        std::string_view(said.data()).starts_with("fettle-gateway ");
  if (ended == 0 && has_name) return {};
  return fail(Code::Invalid, "`" + path + " --version` does not respond as a gateway does");
}

Status fork_and_execute(const std::vector<std::string>& command, Handover& handover) {
  hold_signals(true);
  const pid_t child = fork();
  if (child > 0) {
    handover.older.push_back(child);
    execute(command, handover);
  }
  return child == 0 ? Status() : io::system_error("fork");
}

Status fork_and_exit() {
  hold_signals(true);
  const pid_t child = fork();
  if (child > 0) std::_Exit(EXIT_SUCCESS);
  return child == 0 ? Status() : io::system_error("fork");
}

void renew_in_child(io::Loop& loop) {
  uv_loop_t* raw = loop.raw();
  FETTLE_ASSERT(uv_loop_fork(raw) == 0);
  // The new epoll knows no descriptor. libuv forgets that for a watcher whose events have just
  // changed, and would abort when the kernel refuses to modify it.
  for (auto* watcher : std::span(raw->watchers, raw->nwatchers)) {
    if (watcher != nullptr) watcher->events = 0;
  }
  // A wake-up that was pending went with the old eventfd, and would swallow all later ones.
  FETTLE_ASSERT(eventfd_write(raw->async_io_watcher.fd, 1) == 0);
}

void hold_signals(bool held) {
  sigset_t signals;
  sigemptyset(&signals);
  for (const int number : {SIGHUP, SIGUSR2, SIGTERM, SIGINT, SIGQUIT}) sigaddset(&signals, number);
  pthread_sigmask(held ? SIG_BLOCK : SIG_UNBLOCK, &signals, nullptr);
}

void reap(std::vector<pid_t>& older) {
  std::erase_if(older, [](pid_t pid) {
    int ended = 0;
    if (pid > 0 && waitpid(pid, &ended, WNOHANG) <= 0 && kill(pid, 0) == 0) return false;
    if (ended != 0) log_line("a process from before an upgrade has crashed, with its requests");
    return true;
  });
}

}  // namespace fettle::gateway
