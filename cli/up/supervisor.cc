#include "cli/up/supervisor.h"

#include <fcntl.h>
#include <sys/prctl.h>
#include <sys/wait.h>

#include <array>
#include <csignal>
#include <cstdio>
#include <cstdlib>
#include <filesystem>
#include <optional>
#include <thread>
#include <utility>

#include "cli/up/engine_parent.h"
#include "cli/up/entrypoint.h"
#include "cli/up/own_alerts.h"
#include "cli/up/shared_state.h"
#include "io/host/proc_files.h"
#include "io/loop/files.h"

namespace fettle::cli::up {
namespace {

sigset_t set_of_signals(const std::vector<int>& numbers) {
  sigset_t set;
  sigemptyset(&set);
  for (const int number : numbers) sigaddset(&set, number);
  return set;
}

void kill_what_is_left() {
  for (const core::Time until = io::Loop::now() + kKilledWithin; io::Loop::now() < until;) {
    const pid_t ended = waitpid(-1, nullptr, WNOHANG | __WALL);
    if (ended < 0) break;
    if (ended > 0) continue;
    signal_descendants(SIGKILL);
    std::this_thread::sleep_for(std::chrono::milliseconds(50));
  }
  std::fputs("fettle: The engine's parent was killed, and so was the engine.\n", stderr);
}

/// Its name and the parent's lack "fettle", so that both outlive `pkill -9 fettle` and clean up.
[[noreturn]] void run_guard(const Settings& settings, io::Descriptor line) {
  const pid_t supervisor = getppid();
  setsid();
  set_title("engine-guard");
  prctl(PR_SET_CHILD_SUBREAPER, 1);
  const sigset_t children = set_of_signals({SIGCHLD});
  sigprocmask(SIG_UNBLOCK, &children, nullptr);  // the stop signals stay blocked
  const pid_t parent = fork();
  if (parent == 0) {
    set_title("engine-parent");
    run_engine_parent(settings, std::move(line));
  }
  int status = W_EXITCODE(EXIT_FAILURE, 0);
  if (parent < 0) std::perror("fork");
  if (parent > 0) waitpid(parent, &status, 0);
  if (!WIFEXITED(status)) kill_what_is_left();
  if (getppid() != supervisor) {
    SharedState::get().set_end("It was killed.");
    alert_of_end(settings);
  }
  std::_Exit(exit_code_of(status));
}

class Supervisor {
 public:
  Supervisor(const Settings& settings, pid_t guard, io::Descriptor line,
             std::function<int(pid_t)> session)
      : settings_(settings),
        guard_(guard),
        line_(std::move(line)),
        run_session_(std::move(session)) {}

  /// `signals` are blocked.
  int run(const sigset_t& signals, Folder& folder) {
    while (guard_ != 0 || session_ != 0 || reporter_ != 0) {
      if (session_ == 0 && !exit_code_ && io::Loop::now() >= session_due_) start_session(signals);
      const timespec second{.tv_sec = 1}, tenth{.tv_nsec = 100'000'000};
      const int number = sigtimedwait(&signals, nullptr, exit_code_ ? &tenth : &second);
      if (number < 0 && !exit_code_) folder.renew();
      // A terminal that closes may cause several SIGHUP, and nobody means "at once" by them.
      if (number > 0 && number != SIGCHLD && (number != SIGHUP || !exit_code_)) {
        SharedState::get().set_end(number == SIGHUP ? kTerminalClosed : "");
        SharedState::get().ending = SessionEnd::Other;
        if (exit_code_) line_.reset();
        if (!exit_code_ && settings_.container)
          begin_grace(core::Duration(std::chrono::milliseconds(settings_.container->grace_ms)));
        stop(0);
      }
      keep_grace();
      reap();
    }
    return exit_code_.value_or(0);
  }

 private:
  /// Docker kills the container after `grace`. The engine gets all that requests do not need. Only
  /// Docker kills it, since the owner may have raised that time after setup.
  void begin_grace(core::Duration grace) {
    constexpr core::Duration kEnginesShareMax = std::chrono::seconds(10);
    const core::Time now = io::Loop::now();
    cut_requests_at_ = now + grace - std::min(grace / 2, kEnginesShareMax);
    std::ignore = io::write_file_atomic(settings_.paths.stopping(), "", kPrivateFile);
    if (!has_lost_override()) return;
    const pid_t pid = fork();
    reporter_ = std::max(pid, 0);
    if (pid != 0) return;
    line_.reset();
    report_lost_override(settings_);
    std::_Exit(EXIT_SUCCESS);
  }

  void keep_grace() {
    if (io::Loop::now() < cut_requests_at_) return;
    cut_requests_at_ = core::kNever;
    if (session_ != 0) kill(session_, SIGTERM);
  }

  void start_session(const sigset_t& signals) {
    session_due_ = io::Loop::now() + std::chrono::seconds(1);
    const pid_t self = getpid();
    const pid_t pid = fork();
    session_ = std::max(pid, 0);
    if (pid != 0) return;
    setsid();  // or it would get each Ctrl-C twice
    prctl(PR_SET_PDEATHSIG, SIGKILL);
    if (getppid() != self) std::_Exit(EXIT_FAILURE);
    set_title("fettle session");
    line_.reset();
    sigprocmask(SIG_UNBLOCK, &signals, nullptr);
    const int code = run_session_(guard_);
    std::fflush(nullptr);
    std::_Exit(code);
  }

  /// The session ends first, because the gateway lets running requests finish.
  void stop(int exit_code) {
    exit_code_ = exit_code_.value_or(exit_code);
    if (session_ != 0) {
      kill(session_, SIGTERM);
    } else if (write(line_.get(), "s", 1) < 0) {
      line_.reset();
    }
  }

  void reap() {
    int status = 0;
    for (pid_t ended = 0; (ended = waitpid(-1, &status, WNOHANG)) > 0;) {
      if (ended == reporter_) reporter_ = 0;
      if (ended == guard_) {
        SharedState::get().set_end("The process above the engine was killed.");
        guard_ = 0;
        line_.reset();
        stop(exit_code_of(status));
      } else if (ended == session_) {
        session_ = 0;
        if (WIFEXITED(status) || exit_code_) stop(exit_code_of(status));
      }
    }
  }

  const Settings& settings_;
  pid_t guard_;
  pid_t session_ = 0;
  pid_t reporter_ = 0;   // sends an alert while the container stops
  io::Descriptor line_;  // to the engine's parent
  std::function<int(pid_t)> run_session_;
  core::Time session_due_;
  core::Time cut_requests_at_ = core::kNever;
  std::optional<int> exit_code_;  // nothing: it is not stopping
};

}  // namespace

std::vector<int> stop_signals() {
  struct sigaction hangup{};
  sigaction(SIGHUP, nullptr, &hangup);
  if (hangup.sa_handler == SIG_IGN) return {SIGINT, SIGTERM, SIGQUIT};
  return {SIGINT, SIGTERM, SIGQUIT, SIGHUP};
}

Result<int> supervise(const Settings& settings, Folder& folder,
                      const std::function<int(pid_t guard)>& session) {
  std::error_code failed;
  if (std::filesystem::read_symlink("/proc/self", failed) != std::to_string(getpid())) {
    return fail(Code::Io,
                "/proc is not of this PID namespace, so the engine's processes cannot be told from "
                "others. Mount it anew.");
  }
  set_title("fettle up");
  std::signal(SIGCHLD, SIG_DFL);
  sigset_t signals = set_of_signals(stop_signals());
  sigaddset(&signals, SIGCHLD);
  sigprocmask(SIG_BLOCK, &signals, nullptr);
  std::array<int, 2> ends{};
  if (pipe2(ends.data(), O_CLOEXEC) != 0) return io::system_error("pipe");
  io::Descriptor parents_end(ends[0]), own_end(ends[1]);
  std::fflush(nullptr);
  const pid_t guard = fork();
  if (guard < 0) return io::system_error("fork");
  if (guard == 0) {
    own_end.reset();
    run_guard(settings, std::move(parents_end));
  }
  parents_end.reset();
  return Supervisor(settings, guard, std::move(own_end), session).run(signals, folder);
}

void set_title(const std::string& title) {
  std::size_t size = 0;
  for (const std::string& word : io::arguments_of(getpid())) size += word.size() + 1;
  if (size == 0) return;
  std::memset(program_invocation_name, 0, size);
  title.copy(program_invocation_name, size - 1);
  prctl(PR_SET_NAME, title.substr(0, title.find(' ')).c_str());
}

}  // namespace fettle::cli::up
