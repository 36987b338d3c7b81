// Unit: one unit of this host's systemd, over its D-Bus, on the loop. Happy path: connect → find
// the unit → read it, and read it again after each order and each change. Failures: no systemd
// here, systemd refuses an order, the connection ends. Each is told once, and nothing follows it.
#pragma once

#include <functional>
#include <memory>
#include <string>

#include "base/result.h"
#include "core/act/unit_work.h"
#include "io/host/unit_link.h"
#include "io/loop/loop.h"

namespace fettle::io {

class Unit final : public UnitLink {
 public:
  /// Root speaks to systemd itself, so that a message bus that hangs stops no repair.
  static constexpr const char* kDirect = "unix:path=/run/systemd/private";

  /// `name` may be `USER/UNIT`. Then it connects to that user's systemd instead.
  Unit(Loop& loop, const std::string& name, Heard heard, std::string address = kDirect);
  ~Unit() override;
  Unit(const Unit&) = delete;
  Unit& operator=(const Unit&) = delete;

  /// What systemd tells from then on is of after the order.
  void ask(core::UnitWork::Ask order);
  /// Clears its failed state and its start limit, before the next order.
  void reset_failed();
  /// Reports the state once more. A unit that systemd had unloaded may start without a signal.
  void read_again() override;

 private:
  class Bus;
  std::unique_ptr<Bus> bus_;
};

}  // namespace fettle::io
