// Happy path: fork the keeper → watch its end by a pidfd → go → Started → output is read as it
// comes → Exited → read what the pipe still holds → tell → close the line → the keeper ends → reap.
// Failures: no descriptors or no fork (an error, nothing runs), no such program (NotStarted, then
// Exited), the keeper is killed (Lost). Whoever holds the pipe longer than the program is not
// waited for.
#include "io/host/process.h"

#include <fcntl.h>
#include <poll.h>
#include <sys/socket.h>
#include <sys/syscall.h>
#include <sys/wait.h>
#include <unistd.h>

#include <algorithm>
#include <array>
#include <cerrno>
#include <csignal>
#include <cstring>
#include <optional>
#include <utility>

#include "base/check.h"
#include "io/host/keeper.h"
#include "io/loop/descriptor.h"

namespace fettle::io {
namespace {

constexpr std::size_t kReadAtOnce = 65536;
constexpr int kReadsAtEnd = 16;  // what the pipe may still hold: its capacity, some times over

/// The first and the last bytes of what came.
class Capture {
 public:
  explicit Capture(std::size_t head_max) : head_max_(head_max) {}

  void add(const char* bytes, std::size_t size) {
    const std::size_t first = std::min(size, head_max_ - head_.size());
    head_.append(bytes, first);
    bytes += first;
    size -= first;
    if (size > kProcessTailMax) {
      left_out_ += tail_.size() + size - kProcessTailMax;
      tail_.assign(bytes + (size - kProcessTailMax), kProcessTailMax);
      return;
    }
    tail_.append(bytes, size);
    if (tail_.size() <= kProcessTailMax) return;
    left_out_ += tail_.size() - kProcessTailMax;
    tail_.erase(0, tail_.size() - kProcessTailMax);
  }
  std::string text() const {
    if (left_out_ == 0) return head_ + tail_;
    return head_ + " ... " + std::to_string(left_out_) + " bytes left out ... " + tail_;
  }

 private:
  std::size_t head_max_;
  std::string head_, tail_;
  std::size_t left_out_ = 0;
};

std::vector<char*> pointers(const std::vector<std::string>& texts) {
  std::vector<char*> list;
  list.reserve(texts.size() + 1);
  for (const std::string& text : texts) list.push_back(const_cast<char*>(text.c_str()));
  list.push_back(nullptr);
  return list;
}

/// No signal of ours may run a handler in the fork before it has put them away.
pid_t fork_keeper(const keeper::Plan& plan) {
  sigset_t all;
  sigset_t before;
  sigfillset(&all);
  pthread_sigmask(SIG_SETMASK, &all, &before);
  const pid_t pid = _Fork();
  if (pid == 0) keeper::keep(plan);
  const int code = errno;
  pthread_sigmask(SIG_SETMASK, &before, nullptr);
  errno = code;
  return pid;
}

}  // namespace

struct Process::Child {
  explicit Child(std::size_t output_max) : capture(output_max) {}

  Processes* home = nullptr;  // null once it is gone
  pid_t keeper = 0;
  pid_t program = 0;  // 0: not known yet
  std::unique_ptr<Watched> line, output, errors, end;
  bool wrote_output = false, wrote_errors = false;
  Capture capture;
  std::optional<int> not_started;
  bool over = false;  // told, or nobody is to be told
  Processes::Done done;
  std::function<void(std::string_view)> on_output;

  void read_line();
  void take(const keeper::Report& report);
  void read_output(int times);
  bool read_pipe(std::unique_ptr<Watched>& pipe, int times);
  void finish(ProcessEnd::How how, int value);
  bool left_children = false;
  void abandon();
  bool signal_group(int number) const;
  void keeper_ended();
};

void Process::Child::read_line() {
  while (!over) {
    keeper::Report report;
    const ssize_t count = recv(line->fd(), &report, sizeof report, MSG_DONTWAIT);
    if (count < 0 && (errno == EAGAIN || errno == EINTR)) return;
    if (count == sizeof report) {
      take(report);
    } else if (not_started) {
      return finish(ProcessEnd::How::NotStarted, *not_started);
    } else {
      return finish(ProcessEnd::How::Lost, 0);
    }
  }
}

void Process::Child::take(const keeper::Report& report) {
  using What = keeper::Report::What;
  switch (report.what) {
    case What::Started:
      program = report.value;
      return;
    case What::NotStarted:
      not_started = report.value;
      return;
    case What::LeftChildren:
      left_children = true;
      return;
    case What::Exited:
    case What::Signalled:
      if (not_started) return finish(ProcessEnd::How::NotStarted, *not_started);
      read_output(kReadsAtEnd);
      finish(report.what == What::Exited ? ProcessEnd::How::Exited : ProcessEnd::How::Signalled,
             report.value);
      return;
  }
}

void Process::Child::read_output(int times) {
  wrote_output |= read_pipe(output, times);
  wrote_errors |= read_pipe(errors, times);
}

/// True: something came.
bool Process::Child::read_pipe(std::unique_ptr<Watched>& pipe, int times) {
  std::array<char, kReadAtOnce> part;
  int reads = 0;
  for (; reads < times && pipe; ++reads) {
    const ssize_t count = read(pipe->fd(), part.data(), part.size());
    if (count <= 0) {
      if (count == 0 || (errno != EAGAIN && errno != EINTR)) pipe.reset();
      break;
    }
    capture.add(part.data(), static_cast<std::size_t>(count));
    if (on_output) on_output({part.data(), static_cast<std::size_t>(count)});
  }
  return reads > 0;
}

void Process::Child::finish(ProcessEnd::How how, int value) {
  over = true;
  line.reset();
  output.reset();
  errors.reset();
  const auto tell = std::exchange(done, nullptr);
  if (tell) tell({how, value, capture.text(), left_children, wrote_errors && !wrote_output});
}

void Process::Child::abandon() {
  if (over) return;
  over = true;
  done = nullptr;
  signal_group(SIGKILL);
  line.reset();
  output.reset();
  errors.reset();
}

/// While the keeper lives and we hold the line, it has not reaped the program: the id is its own.
bool Process::Child::signal_group(int number) const {
  if (program <= 0 || end == nullptr) return false;
  pollfd dead{end->fd(), POLLIN, 0};
  return poll(&dead, 1, 0) == 0 && kill(-program, number) == 0;
}

void Process::Child::keeper_ended() {
  if (waitpid(keeper, nullptr, WNOHANG) == 0) return;
  end.reset();
  if (!over) read_line();
  if (home != nullptr) home->reaped(this);
}

Process::~Process() {
  if (child_ != nullptr) child_->abandon();
}

std::string Process::output() const { return child_->capture.text(); }

bool Process::signal(int number) const { return !child_->over && child_->signal_group(number); }

Processes::~Processes() {
  for (const auto& child : children_) child->abandon();
  const core::Time until = Loop::now() + kEndMax;
  for (const auto& child : children_) {
    child->home = nullptr;
    if (child->end == nullptr) continue;
    const auto left = std::chrono::ceil<std::chrono::milliseconds>(until - Loop::now());
    pollfd dead{child->end->fd(), POLLIN, 0};
    poll(&dead, 1, static_cast<int>(std::max<std::int64_t>(0, left.count())));
    if (waitpid(child->keeper, nullptr, WNOHANG) == 0) kill(child->keeper, SIGKILL);
    child->end.reset();
  }
}

Result<Process> Processes::start(const ProcessCommand& command, Done done) {
  FETTLE_ASSERT(!command.argv.empty());
  if (children_.size() >= kRunningMax) {
    return fail(Code::Busy, std::to_string(kRunningMax) + " programs run already");
  }
  std::array<int, 2> line{};
  if (socketpair(AF_UNIX, SOCK_SEQPACKET | SOCK_CLOEXEC, 0, line.data()) != 0) {
    return system_error("socketpair");
  }
  Descriptor our_line(line[0]);
  Descriptor its_line(line[1]);
  std::array<int, 2> output{};
  if (pipe2(output.data(), O_CLOEXEC) != 0) return system_error("pipe");
  Descriptor our_output(output[0]);
  Descriptor its_output(output[1]);
  std::array<int, 2> errors{-1, -1};
  if (command.tells_streams_apart && pipe2(errors.data(), O_CLOEXEC) != 0)
    return system_error("pipe");
  Descriptor our_errors(errors[0]);
  const Descriptor its_errors(errors[1]);
  const std::vector<char*> argv = pointers(command.argv);
  const std::vector<char*> environment = pointers(command.environment);
  const pid_t keeper = fork_keeper(
      {argv.data(), environment.data(), its_line.get(), its_output.get(),
       command.identity ? &*command.identity : nullptr, its_errors.get(), command.passed});
  if (keeper < 0) return system_error("fork");
  // glibc 2.36 declares pidfd_open without C linkage.
  Descriptor end(static_cast<int>(syscall(SYS_pidfd_open, keeper, 0)));
  if (end.get() < 0) {
    const auto error = system_error("pidfd_open");
    kill(keeper, SIGKILL);
    waitpid(keeper, nullptr, 0);  // it waits for our go and holds nothing: gone at once
    return error;
  }
  its_line.reset();
  its_output.reset();
  auto child = std::make_shared<Process::Child>(command.head_max);
  Process::Child* raw = child.get();
  child->home = this;
  child->keeper = keeper;
  child->done = std::move(done);
  child->on_output = command.on_output;
  // A child is kept by us until it is reaped; its own callbacks keep it while they run.
  const auto call = [weak = std::weak_ptr(child)](auto what) {
    return [weak, what] {
      if (const auto kept = weak.lock()) what(*kept);
    };
  };
  child->line = std::make_unique<Watched>(loop_, std::move(our_line),
                                          call([](Process::Child& c) { c.read_line(); }));
  child->output = std::make_unique<Watched>(loop_, std::move(our_output),
                                            call([](Process::Child& c) { c.read_output(1); }));
  if (command.tells_streams_apart) {
    child->errors = std::make_unique<Watched>(loop_, std::move(our_errors),
                                              call([](Process::Child& c) { c.read_output(1); }));
  }
  child->end = std::make_unique<Watched>(loop_, std::move(end),
                                         call([](Process::Child& c) { c.keeper_ended(); }));
  children_.push_back(child);
  static_cast<void>(send(raw->line->fd(), "g", 1, MSG_NOSIGNAL));
  return Process(std::move(child));
}

void Processes::reaped(Process::Child* child) {
  std::erase_if(children_, [child](const auto& one) { return one.get() == child; });
}

}  // namespace fettle::io
