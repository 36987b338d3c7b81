// Faults: what a drill may break at a node, and by which programs of the node's host. Each fault
// ends by itself there, also if the member dies that began it: what holds it has a time from its
// first moment on. Pure.
#pragma once

#include <string>
#include <vector>

#include "core/model/allow.h"
#include "core/model/model.h"

namespace fettle::core {

struct FaultOrder {
  Fault fault = Fault::Kill;
  std::string unit;  // the node's
  Address address;   // likewise
  std::string model;
  Duration lasts{0};
};

struct HostProgram {
  std::vector<std::string> argv;
  bool may_fail = false;  // there may be nothing to do
};

/// The host ends a fault by itself this much after its time. Normally the drill has ended it
/// before.
inline constexpr Duration kFaultGrace = std::chrono::seconds(10);

/// It is a fault of the node's unit, or of its port.
bool needs_unit(Fault fault);
/// Why this host refuses the fault. Empty: it does not.
std::string why_not_fault(const AllowList& allow, Fault fault, const std::string& unit);

/// Why every host refuses this order, whoever sends it. Empty: none does.
std::string why_not_order(const FaultOrder& order);

/// What begins the fault, one program after the other.
std::vector<HostProgram> begins(const FaultOrder& order);
/// What ends it, also if it never began.
std::vector<HostProgram> ends(const FaultOrder& order);

}  // namespace fettle::core
