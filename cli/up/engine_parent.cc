// Happy path: start → active → an order → SIGTERM to all → none is left → the next start.
// Failures: the main process ends by itself, and the others are killed at once; a stop takes too
// long, and all are killed. A script that ends cleanly leaves its engine as the main process.
#include "cli/up/engine_parent.h"

#include <fcntl.h>
#include <sys/prctl.h>
#include <sys/socket.h>
#include <sys/wait.h>

#include <algorithm>
#include <csignal>
#include <cstdio>
#include <cstdlib>
#include <filesystem>
#include <list>
#include <utility>

#include "actions/error_line.h"
#include "base/bytes.h"
#include "base/text.h"
#include "cli/setup/words.h"
#include "cli/up/engine_output.h"
#include "cli/up/first_start_changes.h"
#include "cli/up/folder.h"
#include "cli/up/leftovers.h"
#include "cli/up/shared_state.h"
#include "cli/up/user_unit.h"
#include "core/detect/memory_kills.h"
#include "core/paging/situation/cause_text.h"
#include "io/host/engine_link.h"
#include "io/host/memory_counts.h"
#include "io/host/proc_files.h"
#include "io/host/process_stat.h"
#include "io/loop/blocking_call.h"
#include "io/loop/files.h"
#include "io/loop/service.h"

namespace fettle::cli::up {
namespace {

using Ask = core::UnitWork::Ask;

/// A command has no stop timeout of its own. A repair gives it systemd's default, and an operator
/// would have waited for it without Fettle.
constexpr core::Duration kRepairsStopWithin = std::chrono::seconds(90);
constexpr core::Duration kOperatorsStopWithin = std::chrono::minutes(10);
/// For processes that outlive the engine at an exit. In any other stop they get UnitWork::kStopMin.
constexpr core::Duration kLeftoversEndWithin = std::chrono::seconds(10);
constexpr core::Duration kStopIsSlowAfter = std::chrono::seconds(15);
constexpr core::Duration kTrackerEndsWithin = std::chrono::seconds(5);
constexpr core::Duration kFailedTrialStopsWithin = std::chrono::seconds(5);
constexpr core::Duration kTrialCheckEvery = std::chrono::seconds(1);
constexpr core::Duration kSweepEvery = std::chrono::milliseconds(100);

/// Runs between fork and exec, so it allocates nothing. `failure` is printed if exec fails.
[[noreturn]] void become_engine(const std::vector<char*>& argv, std::vector<char*>& environment,
                                const EngineOutput& output, const std::string& folder,
                                std::string_view failure) {
  constexpr int kNotExecutable = 126, kNotFound = 127;
  setsid();
  prctl(PR_SET_PDEATHSIG, SIGKILL);
  dup2(open("/dev/null", O_RDONLY | O_CLOEXEC), STDIN_FILENO);
  output.attach();
  for (int number = 1; number < NSIG; ++number) std::signal(number, SIG_DFL);
  sigset_t none;
  sigemptyset(&none);
  sigprocmask(SIG_SETMASK, &none, nullptr);
  environ = environment.data();
  if (folder.empty() || chdir(folder.c_str()) == 0) execvp(argv.front(), argv.data());
  const int code = errno;
  for (const std::string_view part : {failure, {strerrordesc_np(code)}, {"\n"}}) {
    if (write(STDERR_FILENO, part.data(), part.size()) < 0) break;
  }
  _exit(code == ENOENT ? kNotFound : kNotExecutable);
}

/// UnitFacts::command, by which fettled checks that the program and its model still exist.
/// The last word stands for the variables, since a start with other ones may compile anew.
std::vector<std::string> command_for_checks(const Launch& launch) {
  constexpr std::size_t kBytesMax = 8192;
  const std::filesystem::path folder = launch.folder;
  std::vector<std::string> command = launch.command;
  std::vector<std::string> variables = launch.environment;
  std::erase_if(variables, [](const std::string& entry) {
    return is_session_variable(entry.substr(0, entry.find('=')));
  });
  std::ranges::sort(variables);
  command.push_back(std::to_string(stable_hash(joined(variables))));
  std::error_code ignored;
  if (command.front().contains('/'))
    command.front() = std::filesystem::absolute(folder / command.front(), ignored);
  if (joined(command).size() > kBytesMax) command.clear();
  return command;
}

void kill_engine(bool spares_trackers) {
  for (const pid_t pid : io::processes_below(getpid())) {
    if (!spares_trackers || !may_be_resource_tracker(pid)) kill(pid, SIGKILL);
  }
}

/// The child that stands for the engine once its script has ended: the one above the listener, or
/// before that is known, above the largest process. 0: the engine is gone too.
pid_t heir_of_script() {
  const pid_t listener = SharedState::get().listener;
  pid_t heir = 0;
  std::uint64_t most = 0;
  for (const pid_t pid : io::processes_below(getpid())) {
    const auto stat = io::stat_of(pid);
    if (stat && stat->virtual_bytes > most && (listener == 0 || pid == listener))
      std::tie(heir, most) = std::pair(pid, stat->virtual_bytes);
  }
  while (heir != 0 && io::parent_of(heir) != getpid()) heir = io::parent_of(heir);
  return heir;
}

class EngineParent {
 public:
  EngineParent(const Settings& settings, io::Descriptor line) : paths_(settings.paths) {
    if (settings.container) grace_ = std::chrono::milliseconds(settings.container->grace_ms);
    line_.emplace(loop_, std::move(line), [this] { read_line(); });
  }

  /// Returns only if it could not begin.
  Status run() {
    FETTLE_CHECK(output_.open());
    FETTLE_CHECK(open_socket());
    socket_check_.start_ticking(std::chrono::seconds(1), [this] {
      if (then_ != Then::Exit && access(paths_.engine_socket().c_str(), F_OK) != 0 &&
          is_private(paths_.folder))
        std::ignore = open_socket();
    });
    trial_check_.start_ticking(kTrialCheckEvery, [this] {
      follow_trial();
      if (!shared_.served || shared_.trial.was_started_last())
        memory_kills_.sampled(io::Loop::now(), io::read_memory_counts(""), {}, 0);
    });
    is_to_stay_stopped() ? stay_stopped() : start();
    changes_.start(std::bind_front(read_first_start_changes, paths_, facts_.command), [] {});
    loop_.run();
    return {};
  }

 private:
  static constexpr int kClientsMax = 64;
  struct Client {
    std::optional<io::Watched> socket;
    std::uint64_t orders = 0;
  };
  /// What follows once no process is left.
  enum class Then : std::uint8_t { Fail, Rest, Start, Exit };

  Status open_socket() {
    io::Descriptor listener(socket(AF_UNIX, SOCK_SEQPACKET | SOCK_CLOEXEC, 0));
    const sockaddr_un address = io::unix_socket_at(paths_.engine_socket());
    if (bind(listener.get(), reinterpret_cast<const sockaddr*>(&address), sizeof address) != 0 ||
        listen(listener.get(), kClientsMax) != 0) {
      return io::system_error(paths_.engine_socket());
    }
    listener_.emplace(loop_, std::move(listener), [this] { accept_client(); });
    return {};
  }

  void accept_client() {
    io::Descriptor accepted(accept4(listener_->fd(), nullptr, nullptr, SOCK_CLOEXEC));
    if (accepted.get() < 0 || clients_.size() >= kClientsMax) return;
    const auto client = clients_.emplace(clients_.end());
    client->socket.emplace(loop_, std::move(accepted), [this, client] {
      io::EngineOrder order;
      const ssize_t count = recv(client->socket->fd(), &order, sizeof order, 0);
      if (count < 0 && errno == EAGAIN) return;
      if (count <= 0) return static_cast<void>(clients_.erase(client));
      follow_trial();  // fettled checks the command's files before it orders a start
      ++client->orders;
      if (order.ask == Ask::Nothing || then_ == Then::Exit) return report_to(*client);
      carry_out(order.ask, time_to_stop(order));
      report();
    });
  }

  [[nodiscard]] core::Duration time_to_stop(const io::EngineOrder& order) const {
    if (order.kill_after_s > 0) return std::chrono::seconds(order.kill_after_s);
    if (grace_) return std::max(*grace_, core::UnitWork::kStopMin);
    return order.by_operator ? kOperatorsStopWithin : kRepairsStopWithin;
  }

  void carry_out(Ask order, core::Duration stop_within) {
    first_start_.stop();
    if (order == Ask::StayStopped) remember_stop();
    if (order == Ask::Stop || order == Ask::StayStopped) stop(Then::Rest, stop_within);
    if (order == Ask::Kill && is_stopping()) stop(then_, core::Duration{0});
    if (order == Ask::Restart || (order == Ask::Start && facts_.active != "active")) {
      stop(Then::Start, stop_within);
    }
  }

  void read_line() {
    char byte = 0;
    const bool is_open = read(line_->fd(), &byte, 1) > 0;
    if (!is_open) line_.reset();
    first_start_.stop();
    if (!is_open) return stop(Then::Exit, core::Duration{0});
    stop(Then::Exit, std::max(kOperatorsStopWithin, grace_.value_or(core::Duration{0})));
    slow_stop_.start(kStopIsSlowAfter, [this] {
      if (is_stopping() && line_)
        output_.say("The engine is still stopping. Ctrl-C or another SIGTERM kills it.");
    });
  }

  void remember_stop() {
    const Status written = io::write_file_atomic(paths_.stopped(), "", kPrivateFile);
    if (!written) output_.say("The stop ends with `fettle up`: " + written.error().what);
  }

  /// fettled watches only a command that has served, so it could not start any other.
  [[nodiscard]] bool is_to_stay_stopped() const {
    return shared_.served && access(paths_.stopped().c_str(), F_OK) == 0;
  }

  void stay_stopped() {
    const std::string how = "fettle start " + paths_.name;
    output_.say("The engine is not started, because `fettle stop` is in force. To end that: " +
                how);
    facts_ = {.load = "loaded", .active = "inactive", .told_to_stop = true, .how_to_start = how};
    facts_.command = command_for_checks(shared_.trial.running());
  }

  /// The session decides about a new command, and this process carries that out.
  void follow_trial() {
    const SharedTrial::Phase phase = shared_.trial.phase();
    if (std::exchange(trial_phase_, phase) != phase) {
      facts_.command = command_for_checks(shared_.trial.next());
      report();
    }
    if (phase == SharedTrial::Phase::Failed && facts_.active == "active")
      stop(Then::Start, kFailedTrialStopsWithin);
  }

  void start() {
    unlink(paths_.stopped().c_str());
    output_.begin_start();
    shared_.listener = 0;
    const bool is_trial = shared_.trial.begin();
    Launch launch = shared_.trial.running();
    const std::vector<char*> argv = setup::exec_array_of(launch.command);
    std::vector<char*> environment = setup::exec_array_of(launch.environment);
    const std::string failure =
        "cannot run " +
        printable(launch.command.front() + (launch.folder.empty() ? "" : " in " + launch.folder)) +
        ": ";
    if (starts_ > 0)
      output_.say(is_trial ? "Starting the new command." : "Starting the engine again.");
    facts_ = {.load = "loaded", .active = "active", .invocation = std::to_string(++starts_)};
    facts_.how_to_start = "fettle start";
    facts_.command = command_for_checks(launch);
    began_ = io::Loop::now();
    started_ = io::Loop::wall_now();
    then_ = Then::Fail;
    const pid_t pid = _Fork();
    if (pid == 0) become_engine(argv, environment, output_, launch.folder, failure);
    if (pid > 0) {
      facts_.pid = static_cast<std::uint32_t>(pid);
      return;
    }
    output_.say(failure + std::strerror(errno));
    main_ended(W_EXITCODE(EXIT_FAILURE, 0));
  }

  [[nodiscard]] bool is_stopping() const { return kill_at_ != core::kNever; }

  void stop(Then then, core::Duration within) {
    if (!is_stopping()) {
      awaited_ = {static_cast<pid_t>(facts_.pid)};
      for (pid_t pid = shared_.listener; pid > 1 && pid != getpid(); pid = io::parent_of(pid))
        awaited_.push_back(pid);
      within > core::Duration{0} ? signal_descendants(SIGTERM) : kill_engine(true);
      signal_descendants(SIGCONT);
    }
    then_ = then;
    facts_.active = "deactivating";
    facts_.job = then != Then::Fail;
    kill_at_ = std::min(kill_at_, io::Loop::now() + within);
    sweep_.start(core::Duration{0}, [this] { sweep(); });
  }

  /// Reaps children, and goes on with a stop. The kill is repeated, since a process may fork.
  void sweep() {
    int status = 0;
    pid_t ended = 0;
    while ((ended = waitpid(-1, &status, WNOHANG | __WALL)) > 0) {
      if (std::cmp_equal(ended, facts_.pid)) main_ended(status);
    }
    if (!is_stopping()) return;
    const auto has_ended = [](pid_t pid) { return io::parent_of(pid) == 0; };
    if (std::erase_if(awaited_, has_ended) > 0 && awaited_.empty()) {
      kill_at_ = std::min(
          kill_at_,
          io::Loop::now() + (then_ == Then::Exit ? kLeftoversEndWithin : core::UnitWork::kStopMin));
    }
    const bool none_is_left = ended < 0;
    if (none_is_left || io::Loop::now() >= kill_at_ + kKilledWithin) return stopped();
    if (io::Loop::now() >= kill_at_) kill_engine(io::Loop::now() < kill_at_ + kTrackerEndsWithin);
    sweep_.start(kSweepEvery, [this] { sweep(); });
  }

  void main_ended(int status) {
    if (const pid_t heir = status == 0 && !is_stopping() ? heir_of_script() : 0; heir != 0) {
      output_.say("The script has ended. Fettle now watches process " + std::to_string(heir) +
                  ", which it left running.");
      facts_.pid = static_cast<std::uint32_t>(heir);
      return report();
    }
    exit_code_ = exit_code_of(status);
    memory_kills_.ended(io::Loop::now(), io::read_memory_counts(""));
    exit_cause_ = memory_kills_.explain(
        WIFEXITED(status) ? core::ExitCause{core::ExitCause::Kind::Code, exit_code_}
                          : core::ExitCause{core::ExitCause::Kind::Signal, WTERMSIG(status)});
    facts_.pid = 0;
    facts_.end = WIFEXITED(status) ? "exit code " + std::to_string(exit_code_)
                                   : "killed by signal " + std::to_string(WTERMSIG(status));
    if (!is_stopping()) stop(Then::Fail, core::Duration{0});
    report();
  }

  void stopped() {
    kill_at_ = core::kNever;
    output_.drain();
    leftovers_.remove();
    facts_.pid = 0;
    facts_.job = false;
    facts_.told_to_stop = then_ != Then::Fail;
    facts_.active = facts_.told_to_stop ? "inactive" : "failed";
    if (then_ == Then::Exit) return exit_with(0);
    if (then_ == Then::Fail && shared_.trial.was_started_last()) {
      shared_.trial.reject("It ended before it served: " + facts_.end + "." + cause_of_end(true));
      then_ = Then::Start;
    }
    if (then_ == Then::Fail) ++shared_.trial.ends;
    if (then_ == Then::Fail && starts_ == 1) check_first_start();
    if (then_ == Then::Start) start();
    report();
  }

  /// As in fettled's alerts, for a start that fettled does not follow. Empty: nothing is known.
  [[nodiscard]] std::string cause_of_end(bool is_start) const {
    const std::vector<std::string> lines = io::engine_log(
        {.log = output_.log(), .spool = output_.spool()}, actions::kErrorLinesRead, started_, {});
    core::Diagnosis found = actions::error_in_log(lines, is_start, {}, {.exit = exit_cause_});
    found.ending.clear();
    // There is no incident, and `fettle logs` has the error.
    if (!found.may_be_quoted()) found.line.clear();
    const std::string text = core::cause_text(found);
    return text.empty() ? "" : " " + text;
  }

  /// fettled restarts no node that has never been healthy. That verdict may be on its way.
  void check_first_start() {
    constexpr core::Duration kVerdictWithin = std::chrono::seconds(3);
    constexpr core::Duration kChangesWithin = std::chrono::milliseconds(500);
    const core::Duration for_changes = shared_.changes() ? core::Duration{0} : kChangesWithin;
    first_start_.start(shared_.watched ? kVerdictWithin : for_changes, [this] {
      if (shared_.served) return;
      const std::string what =
          "The engine ended before it was healthy: " + facts_.end + "." +
          (exit_code_ == 0
               ? " The command must stay in the foreground, or leave its engine running."
               : "") +
          about_first_start_changes();
      output_.say(what);
      shared_.set_end(what + cause_of_end(!shared_.watched));
      exit_with(std::max(exit_code_, EXIT_FAILURE));
    });
  }

  void exit_with(int code) {
    constexpr core::Duration kWritesWithin = std::chrono::seconds(2);
    then_ = Then::Exit;
    line_.reset();
    exit_.start_repeating(kSweepEvery, [this, code, until = io::Loop::now() + kWritesWithin] {
      if ((output_.is_written() && leftovers_.is_done()) || io::Loop::now() >= until)
        std::_Exit(code);
    });
  }

  void report() {
    for (const Client& client : clients_) report_to(client);
  }

  /// A client that does not read loses its connection, and so knows that it has missed a change.
  void report_to(const Client& client) {
    facts_.age = io::Loop::now() - began_;
    const std::string message =
        io::to_message({facts_, output_.log(), client.orders, started_, output_.spool()});
    const int to = client.socket->fd();
    if (send(to, message.data(), message.size(), MSG_NOSIGNAL) < 0) shutdown(to, SHUT_RDWR);
  }

  Paths paths_;
  std::optional<core::Duration> grace_;  // stop_grace_period, if this is a container's entrypoint
  SharedState& shared_ = SharedState::get();
  core::UnitFacts facts_;
  std::uint64_t starts_ = 0;
  core::WallTime started_;
  core::Time began_;
  int exit_code_ = 0;           // of the last main process
  core::ExitCause exit_cause_;  // the same
  core::MemoryKills memory_kills_;
  SharedTrial::Phase trial_phase_ = SharedTrial::Phase::None;  // as seen last
  Then then_ = Then::Fail;
  core::Time kill_at_ = core::kNever;  // kNever: no stop is under way
  std::vector<pid_t> awaited_;  // in a stop: the main process, the listener and those between
  io::Loop loop_;
  EngineOutput output_{loop_, paths_};
  io::Timer sweep_{loop_}, first_start_{loop_}, exit_{loop_}, socket_check_{loop_},
      trial_check_{loop_}, slow_stop_{loop_};
  Leftovers leftovers_{loop_};
  io::BlockingCall changes_{loop_, "changes"};
  io::Signals children_{loop_, {SIGCHLD}, [this](int /*number*/) { sweep(); }};
  std::optional<io::Watched> line_, listener_;
  std::list<Client> clients_;
};

}  // namespace

void run_engine_parent(const Settings& settings, io::Descriptor line) {
  prctl(PR_SET_CHILD_SUBREAPER, 1);
  EngineParent parent(settings, std::move(line));
  const Status ran = parent.run();
  if (!ran) std::fprintf(stderr, "The engine was not started: %s\n", ran.error().what.c_str());
  if (!ran) SharedState::get().set_end(ran.error().what);
  std::_Exit(EXIT_FAILURE);
}

void signal_descendants(int number) {
  for (const pid_t pid : io::processes_below(getpid())) kill(pid, number);
}

int exit_code_of(int wait_status) {
  constexpr int kSignalled = 128;
  return WIFEXITED(wait_status) ? WEXITSTATUS(wait_status) : kSignalled + WTERMSIG(wait_status);
}

}  // namespace fettle::cli::up
