#include "core/model/process_ends.h"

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

}  // namespace fettle::core
