#include "gateway/relay/freeze_guard.h"

#include <sys/socket.h>
#include <sys/un.h>
#include <unistd.h>

#include <atomic>
#include <csignal>
#include <cstddef>
#include <cstdlib>

namespace fettle::gateway {
namespace {

std::string variable_or_empty(const char* name) {
  const char* value = std::getenv(name);
  return value == nullptr ? "" : value;
}

/// An alarm also falls due while the process or its machine is paused. So the loop gets this long
/// after the first one.
constexpr unsigned kLastChanceSeconds = 5;
std::atomic<bool> alarm_has_rung = false;

void take_alarm(int number) {
  if (alarm_has_rung.exchange(true)) std::_Exit(128 + number);
  alarm(kLastChanceSeconds);
}

}  // namespace

FreezeGuard::FreezeGuard(bool reloaded) : address_(variable_or_empty("NOTIFY_SOCKET")) {
  // The first process of a container ignores a signal that has no handler.
  std::signal(SIGALRM, take_alarm);
  if (address_.empty()) return;
  if (address_.front() == '@') address_.front() = '\0';
  socket_ = io::Descriptor(socket(AF_UNIX, SOCK_DGRAM | SOCK_CLOEXEC | SOCK_NONBLOCK, 0));
  setenv("WATCHDOG_USEC", "0", 0);  // systemd sets none if the unit has no watchdog
  limit_us_ = variable_or_empty("WATCHDOG_USEC");
  if (reloaded) feed();
}

void FreezeGuard::feed() {
  if (limit_us_ == "0") return;
  if (socket_.get() >= 0) return set_watchdog(limit_us_);
  alarm_has_rung = false;
  alarm(kAlarmAfterSeconds - kLastChanceSeconds);
}

void FreezeGuard::suspend() {
  alarm(0);
  if (socket_.get() >= 0) set_watchdog("0");
}

/// Each message restarts the watchdog's time, so a lost one does no lasting harm.
void FreezeGuard::set_watchdog(const std::string& microseconds) const {
  const std::string message = "WATCHDOG_USEC=" + microseconds + "\nWATCHDOG=1";
  sockaddr_un to{.sun_family = AF_UNIX, .sun_path = {}};
  const std::size_t length = address_.copy(&to.sun_path[0], sizeof to.sun_path);
  sendto(socket_.get(), message.data(), message.size(), MSG_NOSIGNAL,
         reinterpret_cast<const sockaddr*>(&to),
         static_cast<socklen_t>(offsetof(sockaddr_un, sun_path) + length));
}

}  // namespace fettle::gateway
