// FreezeGuard: has this process killed when its event loop stalls, so that its supervisor starts
// another. A stalled gateway's port still accepts connections, and their clients would wait for
// good. Under systemd the main process feeds the unit's watchdog. Any other process sets an alarm.
#pragma once

#include <string>

#include "io/loop/descriptor.h"

namespace fettle::gateway {

class FreezeGuard {
 public:
  static constexpr unsigned kAlarmAfterSeconds = 30;

  /// `reloaded`: an earlier gateway has executed this program. Make it before any thread starts.
  explicit FreezeGuard(bool reloaded);

  /// Call it from the loop, at least once a second. It never blocks.
  void feed();
  /// Turns it off until the next feed(). Nothing feeds it while a reload executes the new program.
  void suspend();
  /// For a forked child: systemd watches only the main process.
  void leave_systemd() { socket_.reset(); }

 private:
  void set_watchdog(const std::string& microseconds) const;

  std::string address_;    // of systemd's socket
  std::string limit_us_;   // `0`: the operator has turned the watchdog off
  io::Descriptor socket_;  // kept open, so that a lack of descriptors does not look like a stall
};

}  // namespace fettle::gateway
