// Faults: what a drill may break at a node. actions/fault_programs.h has the programs that do it.
#pragma once

#include <string>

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

/// The host ends a fault by itself this much after its time. Normally the drill has ended it
/// before.
inline constexpr Duration kFaultGrace = std::chrono::seconds(10);

/// It is a fault of the node's unit, or of its port.
bool needs_unit(Fault fault);
/// Why this host refuses the fault. Empty: it does not.
std::string why_not_fault(const AllowList& allow, Fault fault, const std::string& unit);

/// Why every host refuses this order, whoever sends it. Empty: none does.
std::string why_not_order(const FaultOrder& order);

}  // namespace fettle::core
