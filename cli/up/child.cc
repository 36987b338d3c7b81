#include "cli/up/child.h"

#include <fcntl.h>

#include <algorithm>
#include <csignal>
#include <cstring>
#include <filesystem>
#include <utility>

#include "base/text.h"

namespace fettle::cli::up {
namespace {

std::string how_it_ended(const io::ProcessEnd& end, const std::string& last_line) {
  using How = io::ProcessEnd::How;
  switch (end.how) {
    case How::Exited:
      return "ended with exit code " + std::to_string(end.value) +
             (end.value == 0 || last_line.empty() ? "" : ": " + last_line);
    case How::Signalled:
      return "was ended by signal " + std::to_string(end.value);
    case How::NotStarted:
      return std::string("could not be started: ") + std::strerror(end.value);
    case How::Lost:
      break;
  }
  return "was killed";
}

}  // namespace

Child::Child(io::Loop& loop, std::vector<std::string> argv, std::vector<std::string> environment,
             Events events)
    : name_(argv.front().substr(argv.front().rfind('/') + 1)),
      program_(open(argv.front().c_str(), O_PATH | O_CLOEXEC)),
      command_{.argv = std::move(argv),
               .environment = std::move(environment),
               .on_output = [this](std::string_view bytes) { take_output(bytes); }},
      events_(std::move(events)),
      processes_(loop),
      restart_(loop) {}

void Child::pass(io::Descriptor descriptor, const std::string& variable) {
  if (descriptor.get() < 0) return;
  passed_ = std::move(descriptor);
  command_.passed = passed_.get();
  command_.environment.push_back(variable + "=" + std::to_string(io::kPassedDescriptor));
}

void Child::start() {
  started_ = io::Loop::now();
  unfinished_line_.clear();
  last_line_.clear();
  const std::string first =
      "/proc/" + std::to_string(getpid()) + "/fd/" + std::to_string(program_.get());
  std::error_code failed;
  if (std::filesystem::read_symlink(first, failed).string().ends_with(" (deleted)"))
    command_.argv.front() = first;
  auto process = processes_.start(
      command_, [this](const io::ProcessEnd& end) { ended(how_it_ended(end, last_line_)); });
  if (!process) return ended("could not be started: " + process.error().what);
  process_.emplace(std::move(*process));
}

bool Child::signal(int number) const { return process_ && process_->signal(number); }

void Child::stop() {
  stopped_ = true;
  passed_.reset();
  command_.passed = -1;
  restart_.stop();
  if (!signal(SIGTERM)) process_.reset();
}

void Child::take_output(std::string_view bytes) {
  constexpr std::size_t kLineBytesMax = 2048;
  for (const char c : bytes) {
    if (c != '\n') {
      if (unfinished_line_.size() < kLineBytesMax) unfinished_line_ += c;
    } else if (!unfinished_line_.empty()) {
      last_line_ = printable(std::exchange(unfinished_line_, ""));
      events_.on_log(last_line_.starts_with(name_) ? last_line_ : name_ + ": " + last_line_);
    }
  }
}

void Child::ended(const std::string& how) {
  process_.reset();
  events_.on_end(name_ + " " + how);
  if (stopped_) return;
  if (io::Loop::now() - started_ >= kSteadyAfter) gap_ = kGapMin;
  restart_.start(gap_, [this] { start(); });
  gap_ = std::min(2 * gap_, kGapMax);
}

}  // namespace fettle::cli::up
