// Happy path: wait for the go → fork → report Started → the program ends → kill what is left of its
// group → report Exited → the line closes → reap → end. Failures: the line closes earlier (kill the
// group, reap, end); no fork or no exec (NotStarted); the keeper itself is killed (the kernel kills
// the program, and the member sees the line close).
// Only async-signal-safe calls: this is the fork of a process with threads.
#include "io/host/keeper.h"

#include <fcntl.h>
#include <poll.h>
#include <sys/prctl.h>
#include <sys/signalfd.h>
#include <sys/socket.h>
#include <sys/stat.h>
#include <sys/syscall.h>
#include <sys/wait.h>
#include <unistd.h>

#include <array>
#include <cerrno>
#include <csignal>
#include <tuple>

#include "io/host/process.h"

namespace fettle::io::keeper {
namespace {

constexpr int kFirstOwn = 10;  // above the numbers that close_all_others() assigns
constexpr int kExecFailed = 127;
constexpr mode_t kUmask = 022;

void tell(int line, Report::What what, int value) noexcept {
  const Report report{what, value};
  static_cast<void>(send(line, &report, sizeof report, MSG_NOSIGNAL));
}

/// Moves the plan's descriptors next to the standard three, and closes all others.
void close_all_others(Plan& plan) noexcept {
  int next = STDERR_FILENO + 1;
  for (int* kept : {&plan.line, &plan.output, &plan.errors}) *kept = dup3(*kept, next++, O_CLOEXEC);
  static_assert(kPassedDescriptor == STDERR_FILENO + 4);
  if (plan.passed >= 0) plan.passed = dup2(plan.passed, next++);
  closefrom(next);
}

/// Handlers of the member must not run here, and what it ignores its programs must not ignore.
void reset_signals() noexcept {
  struct sigaction standard{};
  standard.sa_handler = SIG_DFL;
  for (int number = 1; number < NSIG; ++number) sigaction(number, &standard, nullptr);
}

/// The kernel may end programs when memory is short; of the member it ends others first.
void give_up_protection() noexcept {
  const int file = open("/proc/self/oom_score_adj", O_WRONLY | O_CLOEXEC);
  if (file < 0) return;
  std::ignore = write(file, "0", 1);
  close(file);
}

/// By system calls, because the library would wait for threads that this fork does not have.
bool take_identity(const Identity& user) noexcept {
  return syscall(SYS_setgroups, user.groups.size(), user.groups.data()) == 0 &&
         syscall(SYS_setgid, user.gid) == 0 && syscall(SYS_setuid, user.uid) == 0;
}

/// What the program has left in its group is the keeper's child by now.
bool has_left_children(pid_t program) noexcept {
  std::array<char, 256> list{};
  const int file = open("/proc/thread-self/children", O_RDONLY | O_CLOEXEC);
  std::ignore = read(file, list.data(), list.size() - 1);
  close(file);
  pid_t child = 0;
  for (const char c : list) {
    if (c == ' ' && child != program && getpgid(child) == program) return true;
    child = c >= '0' ? child * 10 + (c - '0') : 0;
  }
  return false;
}

[[noreturn]] void become(const Plan& plan, pid_t keeper) noexcept {
  setpgid(0, 0);
  give_up_protection();
  if (plan.identity != nullptr && !take_identity(*plan.identity)) {
    tell(plan.line, Report::What::NotStarted, errno);
    _exit(kExecFailed);
  }
  prctl(PR_SET_PDEATHSIG, SIGKILL);
  if (getppid() != keeper) _exit(kExecFailed);
  dup2(plan.output, STDOUT_FILENO);
  dup2(plan.errors, STDERR_FILENO);
  umask(kUmask);
  sigset_t none;
  sigemptyset(&none);
  if (chdir("/") == 0 && sigprocmask(SIG_SETMASK, &none, nullptr) == 0) {
    execve(plan.argv[0], plan.argv, plan.environment);
  }
  tell(plan.line, Report::What::NotStarted, errno);
  _exit(kExecFailed);
}

/// True if the member said go; false if it closed the line.
bool await_go(int line) noexcept {
  pollfd waits{line, POLLIN, 0};
  while (poll(&waits, 1, -1) < 0 && errno == EINTR) {
  }
  char go = 0;
  return recv(line, &go, 1, 0) == 1;
}

/// True once the program has ended and its end is told; it is not reaped yet. Orphans of its group,
/// which come to us, are reaped on the way.
bool ended(pid_t program, int line) noexcept {
  while (true) {
    siginfo_t info{};
    if (waitid(P_ALL, 0, &info, WEXITED | WNOHANG | WNOWAIT) != 0 || info.si_pid == 0) return false;
    if (info.si_pid != program) {
      waitpid(info.si_pid, nullptr, WNOHANG);
      continue;
    }
    if (has_left_children(program)) tell(line, Report::What::LeftChildren, 0);
    kill(-program, SIGKILL);
    const bool exited = info.si_code == CLD_EXITED;
    tell(line, exited ? Report::What::Exited : Report::What::Signalled, info.si_status);
    return true;
  }
}

/// Returns when the line is closed.
void watch(pid_t program, int line, int children) noexcept {
  bool over = false;
  while (true) {
    pollfd waits[2] = {{line, POLLIN, 0}, {over ? -1 : children, POLLIN, 0}};
    if (poll(waits, 2, -1) < 0) continue;
    if (waits[0].revents != 0) return;
    if (waits[1].revents == 0) continue;
    signalfd_siginfo drained{};
    std::ignore = read(children, &drained, sizeof drained);
    over = ended(program, line);
  }
}

}  // namespace

void keep(const Plan& given) noexcept {
  reset_signals();
  setsid();
  prctl(PR_SET_NAME, "fettle-keeper");
  prctl(PR_SET_CHILD_SUBREAPER, 1);
  Plan plan = given;
  plan.line = fcntl(given.line, F_DUPFD_CLOEXEC, kFirstOwn);
  plan.output = fcntl(given.output, F_DUPFD_CLOEXEC, kFirstOwn);
  plan.errors = fcntl(given.errors < 0 ? given.output : given.errors, F_DUPFD_CLOEXEC, kFirstOwn);
  if (given.passed >= 0) plan.passed = fcntl(given.passed, F_DUPFD_CLOEXEC, kFirstOwn);
  const int nothing = open("/dev/null", O_RDWR | O_CLOEXEC);
  if (plan.line < 0 || plan.output < 0 || plan.errors < 0 || nothing < 0) {
    tell(given.line, Report::What::NotStarted, errno);
    _exit(1);
  }
  for (const int standard : {STDIN_FILENO, STDOUT_FILENO, STDERR_FILENO}) dup2(nothing, standard);
  close_all_others(plan);
  if (!await_go(plan.line)) _exit(0);
  sigset_t child;
  sigemptyset(&child);
  sigaddset(&child, SIGCHLD);
  const int children = signalfd(-1, &child, SFD_CLOEXEC | SFD_NONBLOCK);
  const pid_t self = getpid();
  const pid_t program = children < 0 ? -1 : _Fork();
  if (program == 0) become(plan, self);
  if (program < 0) {
    tell(plan.line, Report::What::NotStarted, errno);
    _exit(1);
  }
  setpgid(program, program);  // both sides do it, so that it is done for whoever comes first
  close(plan.output);
  close(plan.errors);
  if (plan.passed >= 0) close(plan.passed);
  tell(plan.line, Report::What::Started, program);
  watch(program, plan.line, children);
  kill(-program, SIGKILL);
  while (waitpid(-program, nullptr, 0) > 0 || errno == EINTR) {
  }
  _exit(0);
}

}  // namespace fettle::io::keeper
