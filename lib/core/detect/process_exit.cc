#include "core/detect/process_exit.h"

#include <algorithm>
#include <array>

namespace fettle::core {
namespace {

/// Linux's signals from 1 on, on x86 and Arm.
constexpr std::array<const char*, 15> kSignalNames{"HUP",  "INT",  "QUIT", "ILL",  "TRAP",
                                                   "ABRT", "BUS",  "FPE",  "KILL", "USR1",
                                                   "SEGV", "USR2", "PIPE", "ALRM", "TERM"};

std::string signal_in_words(int signal) {
  std::string text = "signal " + std::to_string(signal);
  const auto index = static_cast<std::size_t>(signal) - 1;
  if (index < kSignalNames.size()) text += std::string(" (SIG") + kSignalNames.at(index) + ")";
  return text;
}

}  // namespace

std::string to_string(const ExitCause& cause) {
  switch (cause.kind) {
    case ExitCause::Kind::Code:
      return "its process exited with code " + std::to_string(cause.number);
    case ExitCause::Kind::Signal:
      return "its process was killed by " + signal_in_words(cause.number);
    case ExitCause::Kind::OutOfMemory:
      return "its process was killed for lack of memory";
    case ExitCause::Kind::Unknown:
      break;
  }
  return "its process has ended";
}

void ProcessExit::update(const std::optional<EndedProcess>& ended, bool served) {
  if (!ended || !ended_ || ended->pid != ended_->pid) {
    *this = {};
    ended_ = ended;
    served_ = served;
  }
  if (!ended) return;
  ended_->gone = ended->gone;
  ended_->failed_worker = ended->failed_worker;
  // Each new text costs a log entry, so a cause is only ever replaced by one that says more.
  if (ended->cause.kind > ended_->cause.kind) ended_->cause = ended->cause;
  down_ = down_ || ended_->failed_worker ||
          (ended_->is_server && (crashed() || (served_ && !ended_->gone)));
}

void ProcessExit::port_tried(Time at, bool accepts) {
  if (!asks_for_port()) return;
  accepts_since_ = accepts ? std::min(accepts_since_, at) : kNever;
  dismissed_ = accepts && at - accepts_since_ >= kServesFor;
  down_ = down_ || ((served_ || crashed()) && !accepts);
}

bool ProcessExit::crashed() const {
  const auto [kind, number] = ended_->cause;
  return kind == ExitCause::Kind::Code ? number != 0 : kind != ExitCause::Kind::Unknown;
}

std::string ProcessExit::fault() const {
  return down_ && (!dismissed_ || ended_->failed_worker) ? to_string(ended_->cause) : "";
}

}  // namespace fettle::core
